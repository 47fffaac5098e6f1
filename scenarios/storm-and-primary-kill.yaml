# SPDX-License-Identifier: MIT
# The primary dies while everybody connects anew all the time: its successor begins with the same storm.
schema: ordeal/scenario-1
title: The primary is killed in a storm of connections
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 4s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: storm
    fault: postgres.connect-storm
    target: { role: client }
    with: { clients: 20 }
    for: promise + 8s
  - name: kill
    fault: process.kill
    target: { role: primary, process: everything }
    at: storm + 5s
    expect: { writes: return }
recovery: { timeout: recovery-limit, settle: 4s }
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
  throughput: {}
  admin-access: {}
