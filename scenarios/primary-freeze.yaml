# SPDX-License-Identifier: MIT
# All PostgreSQL processes on the primary are suspended: connections stay open but get no response.
# They are resumed after the promotion and would continue as primary, so the node must be fenced by
# then.
schema: ordeal/scenario-1
title: Freeze the primary until a failover; only one node may accept writes
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: freeze
    fault: process.freeze
    target: { role: primary, process: everything }
    for: until-failover
    expect: { failover: any }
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
