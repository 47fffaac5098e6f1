# SPDX-License-Identifier: MIT
# Connections grow until the server swaps, and half of them leave. `fill` is the one size here: how much of the memory
# that the server may have all of them hold in the end, as sessions do whose caches and prepared statements have grown.
# `for` is enough for some 64 GiB.
schema: ordeal/scenario-1
title: Idle connections take the memory until the server swaps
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
    expect: { failover: no }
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
  admin-access: { max: 10s } # it swaps
