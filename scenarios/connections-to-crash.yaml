# SPDX-License-Identifier: MIT
# One connection too many: memory and swap are full, the kernel kills one session, and the server ends all others with
# 57P02. `fill` is the one size: more than memory and swap of the server together. `for` is enough for some 64 GiB of them.
schema: ordeal/scenario-1
title: Idle connections take the memory until the server crashes
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 4s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: ramp
    fault: postgres.connections
    target: { role: client }
    with: { connections: 60, step: 10, hold: 1s, fill: 200%, reach: crash }
    for: 90s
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
