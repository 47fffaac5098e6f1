# SPDX-License-Identifier: MIT
# A synchronous standby stops responding again and again. Commits wait for it unless another one
# can take its place, and must go on once it stays responsive.
schema: ordeal/scenario-1
title: Stall a synchronous standby again and again; no failover may follow
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: flap
    fault: process.freeze
    target: { role: sync-standby, process: everything }
    flap: { active: manager-timeout, pause: 2s, vary: 20% }
    for: manager-timeout + 15s
    expect: { failover: no, writes: may-stall }
recovery: { timeout: recovery-limit, settle: 1s }
stop-conditions:
  - probe: writes.available
    false-for: recovery-limit + 120s
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: promise }
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
