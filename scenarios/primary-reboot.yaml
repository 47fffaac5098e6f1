# SPDX-License-Identifier: MIT
# The primary restarts by itself, and is back sooner than anybody can be promoted. Its PostgreSQL is
# down: whoever manages the cluster starts it again or promotes a standby.
schema: ordeal/scenario-1
title: The primary restarts
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: reboot
    fault: node.reboot
    target: { role: primary }
    expect: { failover: any }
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
