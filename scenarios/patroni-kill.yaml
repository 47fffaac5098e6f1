# SPDX-License-Identifier: MIT
# Patroni dies and PostgreSQL goes on. The service manager must start Patroni again, which then
# takes over the running server.
schema: ordeal/scenario-1
title: Patroni is killed on the primary
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: kill
    fault: process.kill
    target: { role: primary, process: patroni }
    expect: { failover: any }
  - name: watch
    pause: manager-cycle + 2s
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
