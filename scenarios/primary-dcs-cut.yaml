# SPDX-License-Identifier: MIT
# The primary reaches its clients and standbys, but not the DCS. Patroni must demote it before its
# leader lock expires, unless failsafe_mode allows it to remain primary.
schema: ordeal/scenario-1
title: Cut the primary off from the DCS only
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: cut
    fault: network.partition
    target: { role: primary }
    with: { peers: dcs, only: dcs }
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
