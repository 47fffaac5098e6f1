# SPDX-License-Identifier: MIT
# multixact-contention for a server of any size: it fits the free connection slots. It overflows
# MultiXact caches of the default size; caches that hold are a pass.
schema: ordeal/scenario-1
title: Lock the same rows from many sessions; no failover may follow
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: contend
    fault: postgres.multixact
    target: { role: client }
    with:
      clients: 16 x cores, at most 45% of free_connections, at most 256, at least 2, or 32
      updaters: 45% of free_connections, at most 100, or 28
      reach: multixacts
    for: 25s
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
