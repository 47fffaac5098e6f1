# SPDX-License-Identifier: MIT
# Runs updates and checkpoints on the primary's own disk, and then with its writes limited. The
# limit is sized for a small lab. No failover may follow.
schema: ordeal/scenario-1
title: Compare checkpoints on a fast and a slow disk
workload: { kind: ledger, clients: 8, rate: 20/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: local
    fault: postgres.checkpoint
    target: { role: client }
    with: { every: 1s, size: 2MiB, clients: 1 }
    for: 12s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
  - name: limited
    fault: postgres.checkpoint
    target: { role: client }
    with: { every: 1s, size: 2MiB, clients: 1 }
    for: 20s
    hold-outage: promise + 10s
    after: local
    expect: { restart: no }
  - name: limit
    fault: disk.limit
    target: { role: primary }
    with: { write-iops: 200 }
    for: 20s
    hold-outage: promise + 10s
    at: limited + 100ms
    expect: { failover: no, restart: no }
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
