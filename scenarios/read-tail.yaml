# SPDX-License-Identifier: MIT
# Runs reads and UPSERTs on a table larger than memory, and reports the cost of a cache miss at the
# 99th percentile. No failover may follow.
schema: ordeal/scenario-1
title: Measure latency when pages are not in memory
workload: { kind: ledger, clients: 8, rate: 50/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: read
    fault: postgres.update
    target: { role: client }
    with:
      kind: read
      size: 125% of memory, at most 50% of free_space, at least 640MiB
      rows-a-page: 1
    for: 10s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
  - name: upsert
    fault: postgres.update
    target: { role: client }
    with:
      kind: upsert
      size: 125% of memory, at most 50% of free_space, at least 640MiB
      rows-a-page: 1
    for: 10s
    hold-outage: promise + 10s
    after: read
    expect: { failover: no, restart: no }
recovery: { timeout: recovery-limit, settle: 5s }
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
