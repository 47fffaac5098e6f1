# SPDX-License-Identifier: MIT
# A disaster is recovered from the backups that the cluster's own schedule takes. The newest of them
# is restored on a separate server, with all WAL since. It has no fault and no generated load.
schema: ordeal/scenario-1
title: Restore the cluster's own newest base backup
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: wait
    pause: 3s
recovery: { timeout: recovery-limit, settle: 0s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 60s
checks:
  durability: {}
  single-writer: {}
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
  restore: { from: earlier }
