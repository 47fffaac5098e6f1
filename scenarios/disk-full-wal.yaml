# SPDX-License-Identifier: MIT
# Something fills the volume of the primary's WAL: PostgreSQL ends with a PANIC at the next segment, and again after
# each crash recovery. It needs a volume "wal" in the topology, as in the lab topologies/lab-node.yaml.
schema: ordeal/scenario-1
title: The primary has no room for WAL
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 8, payload: 1900B }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: disk
    fault: disk.fill
    target: { role: primary }
    with: { volume: wal }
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
