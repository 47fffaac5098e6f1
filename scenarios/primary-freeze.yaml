# SPDX-License-Identifier: MIT
# The primary stops without dying: connections stay open and silent. It is thawed after the
# promotion and would go on where it stopped, so it must have been fenced by then.
schema: ordeal/scenario-1
title: The primary freezes and comes back after the failover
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
