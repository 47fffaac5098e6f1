# SPDX-License-Identifier: MIT
# Simulates a bulk load next to the application. Commits, the standbys and the archive must keep up.
schema: ordeal/scenario-1
title: Write a burst of WAL; no failover may follow
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: burst
    fault: postgres.wal
    target: { role: client }
    with: { rate: 16MiB/s }
    for: 10s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
recovery: { timeout: recovery-limit, settle: 4s }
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
  latency: {}
  throughput: {}
