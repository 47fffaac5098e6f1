# SPDX-License-Identifier: MIT
# Sessions lock the same two rows until the server has to read MultiXacts from disk, while the
# application writes. Latency and throughput must recover afterwards. Needs 149 connection slots,
# plus about 25 for Ordeal itself.
schema: ordeal/scenario-1
title: Create MultiXact contention; no failover may follow
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: contend
    fault: postgres.multixact
    target: { role: client }
    with: { clients: 48 }
    for: 30s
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
  latency: {}
  throughput: {}
  slru: {}
  vacuum: {}
