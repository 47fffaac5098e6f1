# SPDX-License-Identifier: MIT
# The primary is isolated, and one standby hangs until about the time that the leader lock expires.
# The failover must still succeed, with a single writer and no lost commit.
schema: ordeal/scenario-1
title: Isolate the primary and freeze a standby during the failover
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: isolate
    fault: node.isolate
    target: { role: primary }
    for: until-failover
    expect: { failover: yes }
  - name: hang
    fault: process.freeze
    target: { role: standby, process: everything }
    at: isolate + 1s
    for: manager-cycle + 15s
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
