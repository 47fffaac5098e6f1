# SPDX-License-Identifier: MIT
# One backend is killed. The postmaster restarts all of them after crash recovery: a short outage
# on the same timeline, and commits that waited for the quorum are visible afterwards.
schema: ordeal/scenario-1
title: One backend of the primary is killed
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: kill
    fault: process.kill
    target: { role: primary, process: backend }
    expect: { failover: no }
recovery: { timeout: recovery-limit, settle: 3s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit
checks:
  durability: {}
  single-writer: {}
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
