# SPDX-License-Identifier: MIT
# Clients see a canceled commit succeed with a warning, although no standby has confirmed it. Ordeal
# must count these commits as weak, never as acknowledged. Only Ordeal's own commits are canceled.
schema: ordeal/scenario-1
title: Cancel commits that wait for a synchronous standby
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: cancel
    fault: postgres.cancel-commit
    target: { role: client }
    with: { sessions: ordeal }
    for: 8s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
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
