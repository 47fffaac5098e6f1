# SPDX-License-Identifier: MIT
# One standby of two loses its power. The other one is quorum enough: writes go on, nobody is promoted.
schema: ordeal/scenario-1
title: One standby loses its power, writes go on
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: cut
    fault: node.power-loss
    target: { role: standby }
    for: 5s
    expect: { failover: no, writes: auto }
recovery: { timeout: recovery-limit + 30s, settle: 1s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit
checks:
  durability: {}
  single-writer: {}
  recovery: { max: recovery-limit + 30s }
  replication: {}
  steady-state: {}
