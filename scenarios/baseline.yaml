# SPDX-License-Identifier: MIT
# The control run. A check that fails here fails for a reason other than a fault.
schema: ordeal/scenario-1
title: Run the workload without a fault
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
    false-for: 10s
checks:
  durability: {}
  single-writer: {}
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
  integrity: {}
