# SPDX-License-Identifier: MIT
# Both standbys die. Under the promise quorum no commit may be acknowledged until one is back.
# Nothing is lost, and writes go on afterwards.
schema: ordeal/scenario-1
title: Both standbys are killed, writes stall
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  # Keeps the standbys down until the primary's manager has noticed that they are gone.
  - name: freeze-managers
    fault: process.freeze
    target: { role: standby, process: manager, mode: all }
    only-if: manager
    for: manager-cycle + 4s
  - name: kill
    fault: process.kill
    target: { role: standby, process: everything, mode: all }
    at: freeze-managers + 10ms
    expect: { failover: no, writes: auto }
  - name: watch
    pause: 4s
recovery: { timeout: recovery-limit, settle: 1s }
stop-conditions:
  - probe: writes.available
    false-for: recovery-limit
checks:
  durability: {}
  single-writer: {}
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
