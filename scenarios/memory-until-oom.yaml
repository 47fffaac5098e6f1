# SPDX-License-Identifier: MIT
# Something takes memory in the primary's control group and does not stop, until the kernel kills one of the server's processes.
# Nobody has chosen which: the postmaster recovers from the death of a child, and another node is promoted after its own.
schema: ordeal/scenario-1
title: A leak takes the primary's memory until the kernel kills somebody
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: leak
    fault: memory.pressure
    target: { role: primary }
    with: { until: oom, ramp: 5s }
    for: 10s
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
