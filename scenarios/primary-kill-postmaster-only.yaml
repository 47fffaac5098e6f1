# SPDX-License-Identifier: MIT
# The postmaster's children notice its death a moment later and may acknowledge commits until then,
# so the failure has no single timestamp. A restart that comes too early finds their shared memory
# still in use. No acknowledged commit may be lost.
schema: ordeal/scenario-1
title: Kill only the primary's postmaster; writes must resume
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
