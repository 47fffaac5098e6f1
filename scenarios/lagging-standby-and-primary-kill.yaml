# SPDX-License-Identifier: MIT
# One standby is cut off from the primary while another one acknowledges commits. Then the primary
# is killed. Only the standby that is ahead may be promoted: the other one lacks the commits of the
# last three seconds.
schema: ordeal/scenario-1
title: Let one standby lag, then kill the primary; no commit may be lost
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: lag
    fault: network.partition
    target: { role: spare-standby }
    with: { peers: primary }
    for: until-failover
  # A running HA manager would restart PostgreSQL in place, but this scenario needs a failover.
  - name: freeze-manager
    fault: process.freeze
    target: { role: primary, process: manager }
    only-if: manager
    at: lag + 3s
    for: until-failover
  - name: kill
    fault: process.kill
    target: { role: primary, process: everything }
    at: freeze-manager + 10ms
    expect: { writes: return }
recovery: { timeout: recovery-limit, settle: 3s }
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
