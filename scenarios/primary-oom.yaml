# SPDX-License-Identifier: MIT
# The primary's cgroup runs out of memory and the kernel kills the postmaster, so its children exit.
# The server must be restarted or another node promoted, with no lost commit.
schema: ordeal/scenario-1
title: OOM-kill the primary's postmaster; writes must resume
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
