# SPDX-License-Identifier: MIT
# Sessions insert rows that refer to the same two parent rows, which four more sessions update.
schema: ordeal/scenario-1
title: Add sessions that share row locks until the server gives way
workload: { kind: ledger, clients: 8, rate: 100/s, rows: 2 }
baseline: { for: 4s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: row-locks
    fault: postgres.multixact
    target: { role: client }
    with:
      clients: 50% of cores, at least 8
      updaters: 4
      pause: 50ms # short, so that a slow update is due to the server
      reach: multixacts
    ramp: { of: clients, to: 100% of free_connections }
    for: 4s
recovery: { timeout: recovery-limit, settle: 1s }
checks:
  limit: {}
  durability: {}
  single-writer: {}
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
