# SPDX-License-Identifier: MIT
# For a second, commits reach the primary's WAL but no standby. Unless synchronized_standby_slots
# holds them back, the consumer receives them, and the failover makes them phantoms.
schema: ordeal/scenario-1
title: Cut off all standbys, then kill the primary; phantoms only as promised
description: Writes stop when the standbys are cut off, before the primary is killed.
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: cut
    fault: network.partition
    target: { role: primary }
    with: { peers: { role: standby, mode: all } }
    for: until-failover
  # A running HA manager would restart PostgreSQL in place, but this scenario needs a failover.
  - name: freeze-manager
    fault: process.freeze
    target: { role: primary, process: manager }
    only-if: manager
    at: cut + 1s
    for: until-failover
  - name: kill
    fault: process.kill
    target: { role: primary, process: everything }
    at: freeze-manager + 10ms
    expect: { writes: return }
recovery: { timeout: recovery-limit, settle: 3s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 60s
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: promise + 2s }
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
  change-stream: {}
  reads: {}
