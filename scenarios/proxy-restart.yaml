# SPDX-License-Identifier: MIT
# HAProxy is killed and drops all its connections. The service manager must restart it.
schema: ordeal/scenario-1
title: Kill HAProxy; writes must resume without a failover
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: kill
    fault: process.kill
    target: { role: proxy, process: haproxy }
    expect: { failover: no }
  - name: watch
    pause: 4s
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
