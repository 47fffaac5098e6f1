# SPDX-License-Identifier: MIT
# Every member is suspended, so that no failover can end the outage before an alert fires.
schema: ordeal/scenario-1
title: Suspend all members; an alert must fire
workload: { kind: ledger, clients: 4, rate: 50/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: no-primary
    fault: process.freeze
    target: { role: database, process: everything, mode: all }
    for: until-alert
    expect: { writes: may-stall }
recovery: { timeout: recovery-limit, settle: 1s }
stop-conditions:
  - probe: writes.available
    false-for: alert-limit + 5m
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: promise }
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
  alerts: {}
