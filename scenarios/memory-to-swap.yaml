# SPDX-License-Identifier: MIT
# Memory pressure on the primary rises under load, until a quarter of PostgreSQL's own memory, or at
# most 512 MiB, has gone into swap. The server slows down but must remain primary. On a host without
# swap, the ramp goes through the page cache to an OOM kill, after which writes must resume.
schema: ordeal/scenario-1
title: Make the primary swap or, without swap, run out of memory
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: squeeze
    fault: memory.pressure
    target: { role: primary }
    with: { swapped: 25%, ramp: 8s }
    without-swap: { until: oom, ramp: 8s }
    for: 30s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
recovery: { timeout: recovery-limit, settle: 2s }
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
  archiver: {}
