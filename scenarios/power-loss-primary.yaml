# SPDX-License-Identifier: MIT
# The primary stops responding and loses all data that was not flushed to disk. Power returns after
# the failover, and the node must run crash recovery and rejoin.
schema: ordeal/scenario-1
title: Cut power to the primary; a failover must follow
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
