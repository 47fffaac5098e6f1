# SPDX-License-Identifier: MIT
# Only the postmaster dies. Its children notice a moment later and may still acknowledge commits,
# so that the fault is an interval, and a restart too early finds their shared memory in use.
schema: ordeal/scenario-1
title: The postmaster of the primary is killed alone
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: kill
    fault: process.kill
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
