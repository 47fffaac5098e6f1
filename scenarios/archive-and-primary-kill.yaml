# SPDX-License-Identifier: MIT
# The primary dies in the middle of a segment. The archive leads on through the failover, and a restore from it alone holds
# every commit up to its end.
schema: ordeal/scenario-1
title: The archive has no hole at a failover
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  # A manager that runs would restart PostgreSQL in place, and this needs a failover.
  - name: freeze-manager
    fault: process.freeze
    target: { role: primary, process: manager }
    only-if: manager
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
