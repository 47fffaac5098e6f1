# SPDX-License-Identifier: MIT
# Reads and UPSERTs of a table larger than memory: what a cache miss costs at the 99th percentile.
schema: ordeal/scenario-1
title: Latency when pages are not in memory
workload: { kind: ledger, clients: 8, rate: 50/s, rows: 2 }
probes: { interval: 25ms, direct-interval: 100ms } # no outage is timed: the processors are for the stress
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.sync-copies
    at-least: 1
method:
  - name: read
    fault: postgres.update
    target: { role: client }
    with: { kind: read, size: 640MiB, rows-a-page: 1 }
    for: 10s
    expect: { failover: no }
  - name: upsert
    fault: postgres.update
    target: { role: client }
    with: { kind: upsert, size: 640MiB, rows-a-page: 1 }
    for: 10s
    after: read
    expect: { failover: no }
recovery: { timeout: 60s, settle: 5s }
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
