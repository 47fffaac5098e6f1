# SPDX-License-Identifier: MIT
# The zone of the primary loses its power: all its database nodes at the same instant. The other
# zones must hold everything that was acknowledged, and go on. In the default lab that is one node;
# topologies/lab-node.yaml has a zone with two.
schema: ordeal/scenario-1
title: The zone of the primary loses its power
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
