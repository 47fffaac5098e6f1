# SPDX-License-Identifier: MIT
# The HA manager is asked for a planned switchover to a standby of its choice, as before
# maintenance. Another node must be primary afterwards.
schema: ordeal/scenario-1
title: Switch over under load; no commit may be lost
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: switchover
    switchover: yes
    expect: { failover: yes }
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
