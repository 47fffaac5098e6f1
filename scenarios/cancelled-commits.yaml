# SPDX-License-Identifier: MIT
# Commits that wait for a standby are cancelled: their clients get them with a warning, and Ordeal counts them as weak.
schema: ordeal/scenario-1
title: Nobody waits for standbys any more
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: cancel
    fault: postgres.cancel-commit
    target: { role: client }
    for: 8s
    expect: { failover: no }
recovery: { timeout: recovery-limit, settle: 5s }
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
