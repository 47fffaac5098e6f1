# SPDX-License-Identifier: MIT
# Memory runs short on the primary until it swaps, under load: 10 MiB of its group come back from swap every second, held
# there by a closed loop. It gets slower and stays the primary.
schema: ordeal/scenario-1
title: The primary runs out of memory and swaps
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: squeeze
    fault: memory.pressure
    target: { role: primary }
    with: { swap-in: 10MiB/s, ramp: 8s }
    for: 20s
    expect: { failover: no }
recovery: { timeout: recovery-limit, settle: 2s }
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
