# SPDX-License-Identifier: MIT
# The primary is cut off from the other database nodes and keeps archiving while a standby is
# promoted. Its WAL must neither replace the new primary's WAL nor send a restore down the wrong
# timeline.
schema: ordeal/scenario-1
title: Let the former and the new primary write to the same archive
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  # A running HA manager would keep the leader lock, but this scenario needs a failover.
  - name: freeze-manager
    fault: process.freeze
    target: { role: primary, process: manager }
    only-if: manager
    for: until-failover
  - name: cut
    fault: network.partition
    target: { role: primary }
    with: { peers: database }
    for: until-failover
    at: freeze-manager + 10ms
    expect: { failover: any }
recovery: { timeout: recovery-limit, settle: 8s }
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
  archive: {}
  backup: {}
  restore: {}
