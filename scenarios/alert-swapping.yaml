# SPDX-License-Identifier: MIT
# Memory pressure pushes a quarter of a standby's memory into swap. Needs hosts with swap.
schema: ordeal/scenario-1
title: Make a standby swap; an alert must fire
workload: { kind: ledger, clients: 4, rate: 50/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: swapping
    fault: memory.pressure
    target: { role: standby }
    with: { swapped: 25%, ramp: 8s }
    for: until-alert
    expect: { failover: no }
recovery: { timeout: recovery-limit, settle: 1s }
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
  alerts: {}
