# SPDX-License-Identifier: MIT
# The primary loses its power: silence, and what was not flushed to its disks is gone. The power comes
# back after the failover, and the node recovers from its crash and rejoins.
schema: ordeal/scenario-1
title: The primary loses its power
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: cut
    fault: node.power-loss
    target: { role: primary }
    for: until-failover
    expect: { failover: yes }
recovery: { timeout: recovery-limit + 30s, settle: 3s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 60s
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: promise }
  recovery: { max: recovery-limit + 30s }
  replication: {}
  steady-state: {}
