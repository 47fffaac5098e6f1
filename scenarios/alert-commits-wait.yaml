# SPDX-License-Identifier: MIT
# The primary answers, but its commits wait, unless the HA manager makes replication asynchronous.
schema: ordeal/scenario-1
title: Make commits wait for a standby; an alert must fire
workload: { kind: ledger, clients: 4, rate: 50/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: commits-wait
    fault: process.freeze
    target: { role: standby, process: everything, mode: all }
    for: until-alert
    expect: { failover: no, writes: auto }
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
