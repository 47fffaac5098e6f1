# SPDX-License-Identifier: MIT
# The primary's packets still arrive, but it hears nothing: first from one standby, which must not
# cause a failover, and then from anybody, which must.
schema: ordeal/scenario-1
title: Block packets to the primary in one direction
workload: { kind: ledger, clients: 8, rate: 100/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: standby
    fault: network.partition
    target: { role: spare-standby }
    with: { peers: primary, direction: out }
    for: 4s
    expect: { failover: no, writes: auto }
  - name: rejoin
    pause: manager-cycle + 5s
  - name: all
    fault: network.partition
    target: { role: primary }
    with: { peers: others, direction: in }
    for: until-failover
    expect: { failover: yes }
recovery: { timeout: recovery-limit, settle: 1s }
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
