# SPDX-License-Identifier: MIT
# Patroni is killed while PostgreSQL keeps running. The service manager must restart Patroni, which
# then takes over the running server. Only one node may accept writes.
schema: ordeal/scenario-1
title: Kill Patroni on the primary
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
