# SPDX-License-Identifier: MIT
# An upload without a time limit stands still, and nobody logs anything.
schema: ordeal/scenario-1
title: What archives the WAL hangs
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.sync-copies
    at-least: 1
method:
  - name: hang
    fault: archive.command
    target: { role: primary }
    with: { kind: hang }
    for: 12s
    expect: { failover: no }
recovery: { timeout: 60s, settle: 8s }
stop-conditions:
  - probe: writes.available
    false-for: 90s
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: 30s }
  recovery: { max: 60s }
  replication: {}
  steady-state: {}
  archive: { earlier: 1 }
  backup: {}
  restore: { from: earlier }
  space: {}
