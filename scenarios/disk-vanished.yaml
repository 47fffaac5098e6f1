# SPDX-License-Identifier: MIT
# The disk of the primary drops off the bus: every access fails, PostgreSQL ends, and what was not synced is gone.
# The volume comes back after the failover, and the member is rewound.
schema: ordeal/scenario-1
title: The disk of the primary drops off the bus
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: disk
    fault: disk.shutdown
    target: { role: primary }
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
