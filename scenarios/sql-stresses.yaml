# SPDX-License-Identifier: MIT
# Overflows the subtransaction cache, queues sessions behind a table lock, and vacuums a table. Each
# step uses a small table of its own, and none needs a superuser.
schema: ordeal/scenario-1
title: Stress subtransactions, locks and vacuum; no failover may follow
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: overflow
    fault: postgres.subtransactions
    target: { role: client }
    with: { clients: 4, readers: 4 }
    for: 8s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
  - name: queue
    fault: postgres.locks
    target: { role: client }
    with: { clients: 8, hold: 1s }
    for: 5s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
  - name: vacuum
    fault: postgres.vacuum
    target: { role: client }
    with: { rows: 20000, memory: 16MiB }
    for: 6s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
recovery: { timeout: recovery-limit, settle: 6s }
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
  slru: {}
