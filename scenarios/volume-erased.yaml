# SPDX-License-Identifier: MIT
# The data volume of the primary is gone, and an empty one is in its place, as after an instance
# store was lost. A standby takes over, and the node is rebuilt from nothing.
schema: ordeal/scenario-1
title: The data volume of the primary is erased
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: erase
    fault: node.erase
    target: { role: primary }
    expect: { writes: return }
recovery: { timeout: recovery-limit + 60s, settle: 3s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 60s
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: promise }
  recovery: { max: recovery-limit + 60s }
  replication: {}
  steady-state: {}
