# SPDX-License-Identifier: MIT
# Writes must continue if synchronous_standby_names has a spare standby. Otherwise the HA manager
# must make another standby synchronous within the promised time.
schema: ordeal/scenario-1
title: Kill one standby; no failover may follow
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
