# SPDX-License-Identifier: MIT
# Simulates an OOM kill of PostgreSQL's entire cgroup. The kernel keeps running: sockets are closed,
# and data written to files is kept. No acknowledged commit may be lost.
schema: ordeal/scenario-1
title: Kill all PostgreSQL processes on the primary; writes must resume
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: kill
    fault: process.kill
    target: { role: primary, process: everything }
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
