# SPDX-License-Identifier: MIT
# Transactions have more subtransactions than a backend caches, so every reader must look them up in
# pg_subtrans. Latency and throughput must recover afterwards.
schema: ordeal/scenario-1
title: Overflow the subtransaction cache; no failover may follow
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
baseline: { for: 10s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: overflow
    fault: postgres.subtransactions
    target: { role: client }
    for: 15s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
recovery: { timeout: recovery-limit, settle: 10s }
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
