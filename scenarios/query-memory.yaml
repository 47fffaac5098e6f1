# SPDX-License-Identifier: MIT
# Stale statistics after a bulk load make queries exceed work_mem many times over. Shows the
# immediate relief (canceling Ordeal's longest query) and the fix (ANALYZE). No failover may follow.
schema: ordeal/scenario-1
title: Run queries that use far more memory than work_mem
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: stale
    fault: postgres.query-memory
    target: { role: client }
    with: { rows: 500000, clients: 2 }
    for: 20s
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
  - name: cancel
    fault: postgres.terminate
    target: { role: primary }
    with:
      { sessions: ordeal, action: cancel, state: active, running: 200ms, count: 1, first: longest }
    at: stale + 14s
    optional: yes
    expect: { restart: no }
  - name: fresh
    fault: postgres.query-memory
    target: { role: client }
    with: { rows: 500000, clients: 2, statistics: fresh }
    for: 6s
    hold-outage: promise + 10s
    after: stale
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
  memory: {}
