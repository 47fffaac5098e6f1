# SPDX-License-Identifier: MIT
# One of two standbys loses power. The other one is enough for the quorum, so writes must continue,
# or resume once the HA manager has made it synchronous.
schema: ordeal/scenario-1
title: Cut power to one standby; no failover may follow
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: cut
    fault: node.power-loss
    target: { role: standby }
    for: 5s
    expect: { failover: no, writes: auto }
recovery: { timeout: recovery-limit + 30s, settle: 1s }
stop-conditions:
  - probe: writes.available
    false-for: boot-time + 2m # commits wait for the boot if they need this standby
checks:
  durability: {}
  single-writer: {}
  recovery: { max: recovery-limit + 30s }
  replication: {}
  steady-state: {}
