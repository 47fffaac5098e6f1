# SPDX-License-Identifier: MIT
# The postmaster terminates all other backends and runs crash recovery. Expect a short outage on the
# same timeline. Commits that were waiting for the quorum are visible afterwards.
schema: ordeal/scenario-1
title: Kill one backend on the primary; no failover may follow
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
