# SPDX-License-Identifier: MIT
# All database nodes lose power at the same time, under load, so there is no standby to promote.
# Every acknowledged commit must be on disk, and the cluster must recover from its disks. Except on
# a lab, it needs --risk-all-data.
schema: ordeal/scenario-1
title: Cut power to all database nodes; no commit may be lost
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
    false-for: boot-time + 2m
checks:
  durability: {}
  single-writer: {}
  recovery: { max: recovery-limit + 30s }
  replication: {}
  steady-state: {}
