# SPDX-License-Identifier: MIT
# Every process of PostgreSQL on the primary is gone at once, as after an OOM kill of its group.
# The kernel stays: sockets are closed, what was written to files stays.
schema: ordeal/scenario-1
title: Every process of the primary is killed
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
