# SPDX-License-Identifier: MIT
# Simulates a max_wal_size that is too small for the server. Latency and throughput must return to
# their baseline afterwards.
schema: ordeal/scenario-1
title: Force a checkpoint every two seconds
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: flush
    fault: postgres.checkpoint
    target: { role: client }
    for: 12s
    hold-outage: promise + 10s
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
  latency: {}
  throughput: {}
