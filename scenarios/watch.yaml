# SPDX-License-Identifier: MIT
# The scenario of `ordeal watch`, which sets the length of the pause. With two probes a second on new
# connections, it stays below 10 writes a second.
schema: ordeal/scenario-1
title: Measure outages and lost commits, without causing any
workload: { kind: ledger, clients: 1, rate: 1/s, rows: 1 }
probes: { interval: 170ms, connections: 4, direct-interval: 1s }
baseline: { for: 1s }
method:
  - name: watch
    pause: 10s
recovery: { timeout: recovery-limit, settle: 0s }
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: promise }
