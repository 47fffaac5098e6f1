# SPDX-License-Identifier: MIT
# The primary is cut off from all standbys, and killed a second later. With synchronous replication
# it acknowledges no commit in that second. With asynchronous replication it does, and the failover
# loses them. The partition lasts until then, since the kernel would still deliver the queued WAL.
schema: ordeal/scenario-1
title: Cut off all standbys, then kill the primary; no commit may be lost
description: Writes stop when the standbys are cut off, a second before the primary is killed.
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
