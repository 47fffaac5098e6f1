# SPDX-License-Identifier: MIT
# Sessions grow, as they do with caches and prepared statements, until the server swaps. Then half
# of them disconnect. `fill` is the only size to set: the share of the server's memory limit that
# all sessions hold in the end. Raise `for` to fill more than 64 GiB. To find how many ordinary
# sessions your server holds, remove `fill` and raise `connections`.
schema: ordeal/scenario-1
title: Grow idle connections until the server swaps; no failover may follow
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 4s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: ramp
    fault: postgres.connections
    target: { role: client }
    with: { connections: 60, step: 12, hold: 2s, fill: 80%, reach: swap, close: 50% }
    for: 60s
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
  throughput: {}
  admin-access: { max: 10s } # the server is swapping
