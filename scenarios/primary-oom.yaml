# SPDX-License-Identifier: MIT
# The primary's control group runs out of memory, and the kernel kills the postmaster: its children end, and the
# server is restarted or another node is promoted.
schema: ordeal/scenario-1
title: The primary runs out of memory
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: oom
    fault: memory.oom
    target: { role: primary, process: postmaster }
    expect: { writes: return }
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
  integrity: {}
