# SPDX-License-Identifier: MIT
# The host reboots unexpectedly and may be up again before a standby is promoted, with PostgreSQL
# down. The HA manager must restart the server or promote a standby.
schema: ordeal/scenario-1
title: Reboot the primary's host; writes must resume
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
