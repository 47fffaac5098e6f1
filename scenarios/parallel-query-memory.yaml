# SPDX-License-Identifier: MIT
# Runs a hash join with stale statistics, serially and then in parallel. A parallel hash join keeps
# doubling its batches to split the skewed one, and each process allocates buffers for every batch.
# No failover may follow.
schema: ordeal/scenario-1
title: Compare the memory of a skewed join, serial and parallel
workload: { kind: ledger, clients: 8, rate: 50/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: serial
    fault: postgres.query-memory
    target: { role: client }
    with: { rows: 1000000, clients: 1 }
    for: 12s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
  - name: parallel
    fault: postgres.query-memory
    target: { role: client }
    with: { rows: 1000000, clients: 1, workers: 2 }
    for: 15s
    hold-outage: promise + 10s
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
