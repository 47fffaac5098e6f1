# SPDX-License-Identifier: MIT
# The disks of all standbys turn slow, so every synchronous commit waits for one. A failover would
# not help, and none may follow.
schema: ordeal/scenario-1
title: Slow all standbys' disks; no failover may follow
workload: { kind: ledger, clients: 8, rate: 100/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: slow
    fault: disk.limit
    target: { role: standby, mode: all }
    with: { write-iops: 20 }
    for: 8s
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
