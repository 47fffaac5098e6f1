# SPDX-License-Identifier: MIT
# The primary is killed with WAL segments that it could not upload. They must still reach the
# archive, so that it has no WAL gap.
schema: ordeal/scenario-1
title: Kill the primary while the object storage rejects connections
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: refuse
    fault: network.partition
    target: { role: archive }
    with: { peers: database, action: reject }
    for: 16s
  # A running HA manager would restart PostgreSQL in place, but this scenario needs a failover.
  - name: freeze-manager
    fault: process.freeze
    target: { role: primary, process: manager }
    only-if: manager
    at: refuse + 8s
    for: until-failover
  - name: kill
    fault: process.kill
    target: { role: primary, process: everything }
    at: freeze-manager + 10ms
    expect: { writes: return }
recovery: { timeout: recovery-limit, settle: 8s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 60s
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: promise }
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
  archive: {}
  backup: {}
  restore: {}
  space: {}
