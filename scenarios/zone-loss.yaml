# SPDX-License-Identifier: MIT
# All database nodes in the primary's zone lose power at the same time. The other zones must have
# every acknowledged commit and take over. In the default lab the zone has one database node; in
# topologies/lab-node.yaml it has two.
schema: ordeal/scenario-1
title: Cut power to the primary's zone; a failover must follow
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: zone
    fault: node.power-loss
    target: { role: database, zone: of-primary, mode: all }
    for: until-failover
    expect: { failover: yes }
recovery: { timeout: recovery-limit + 30s, settle: 3s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 60s
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: promise }
  recovery: { max: recovery-limit + 30s }
  replication: {}
  steady-state: {}
