# SPDX-License-Identifier: MIT
# Every database node loses its power at the same instant, under load. There is nobody to promote:
# what was acknowledged must be on the disks, and the cluster must come back from them.
schema: ordeal/scenario-1
title: All database nodes lose their power at once
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: cut
    fault: node.power-loss
    target: { role: database, mode: all }
    for: 3s
    expect: { writes: stall }
recovery: { timeout: recovery-limit + 30s, settle: 3s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 60s
checks:
  durability: {}
  single-writer: {}
  recovery: { max: recovery-limit + 30s }
  replication: {}
  steady-state: {}
