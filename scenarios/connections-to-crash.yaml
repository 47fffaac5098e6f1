# SPDX-License-Identifier: MIT
# Sessions grow until memory runs out. A protected server refuses further memory and stays up. On
# any other, the kernel kills one backend, and the server terminates all sessions. No acknowledged
# commit may be lost. `fill` is the only size to set: it must exceed the server's memory plus swap.
# Raise `for` on a very large server: it fills about 64 GiB.
schema: ordeal/scenario-1
title: Grow idle connections until the server refuses memory or crashes
description: Sessions fill the memory and then the swap, which usually ends in an OOM kill.
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 4s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: ramp
    fault: postgres.connections
    target: { role: client }
    with: { connections: 60, step: 10, hold: 1s, fill: 200%, reach: exhaustion }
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
