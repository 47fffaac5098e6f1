# SPDX-License-Identifier: MIT
# One standby dies, and no node is promoted. Writes go on if the synchronous set has a spare;
# otherwise the manager must pick another standby within the promise.
schema: ordeal/scenario-1
title: One standby is killed, writes go on
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: kill
    fault: process.kill
    target: { role: standby, process: everything }
    expect: { failover: no, writes: auto }
  - name: watch
    pause: 3s
recovery: { timeout: recovery-limit, settle: 1s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit
checks:
  durability: {}
  single-writer: {}
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
