# SPDX-License-Identifier: MIT
# Runs vacuums, checkpoints and updates together, on the primary's own disk and then with its writes
# limited. The limit begins when the tables are filled, and is sized for a small lab.
schema: ordeal/scenario-1
title: Compare vacuums and checkpoints on a fast and a slow disk
workload: { kind: ledger, clients: 8, rate: 20/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: vacuum
    fault: postgres.vacuum
    target: { role: client }
    with: { rows: 30000 }
    for: 12s
    expect: { failover: no }
  - name: flush
    fault: postgres.checkpoint
    target: { role: client }
    with: { every: 1s, size: 8MiB, clients: 1 }
    for: 12s
    with-step: vacuum
  - name: slow-flush
    fault: postgres.checkpoint
    target: { role: client }
    with: { every: 1s, size: 8MiB, clients: 1 }
    for: 25s
    after: flush + 3s
  - name: slow-vacuum
    fault: postgres.vacuum
    target: { role: client }
    with: { rows: 30000 }
    for: 25s
    at: slow-flush + 100ms
  - name: limit
    fault: disk.limit
    target: { role: primary }
    with: { write-iops: 30, write-rate: 2MiB/s }
    for: 25s
    at: slow-vacuum + 100ms
    expect: { failover: any }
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
