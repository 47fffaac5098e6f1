# SPDX-License-Identifier: MIT
# multixact-contention for a server of any size: it fits the default max_connections, and does not
# require that the SLRU caches overflow. The report says whether they did.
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
      clients: 4 x cores, at most 40% of free_connections, at least 32
      updaters: 1 x cores, at most 20% of free_connections, at least 28
      reach: multixacts
    for: 25s
    expect: { failover: no }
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
