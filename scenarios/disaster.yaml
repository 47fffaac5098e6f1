# SPDX-License-Identifier: MIT
# All three data volumes are gone at once, and there is nobody to promote. The cluster comes back from its archive alone, and lacks
# what that did not have yet.
schema: ordeal/scenario-1
title: The whole cluster loses its data
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 12s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: erase
    fault: node.erase
    target: { role: database, mode: all }
recovery: { timeout: recovery-limit + 60s, settle: 3s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 60s
checks:
  durability: { rpo: 12s }
  single-writer: {}
  failover-time: { max: promise + 30s }
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
  archive: {}
  restore: {}
