# SPDX-License-Identifier: MIT
# For `ordeal gameday`: each failure lasts long enough for an alert that waits two minutes to fire,
# and for the team to respond. It uses only process faults, so its agents need no root.
schema: ordeal/scenario-1
title: Freeze a standby, then kill the primary; the team should notice both
workload: { kind: ledger, clients: 8, rate: 100/s, rows: 2 }
baseline: { for: 10s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: freeze-standby
    fault: process.freeze
    target: { role: spare-standby, process: everything }
    for: 5m
    expect: { failover: no, writes: auto }
    optional: yes # skipped where commits need every standby
  - name: catch-up
    pause: until-healthy
  - name: kill-primary
    fault: process.kill
    target: { role: primary, process: everything }
    expect: { writes: return }
  # The killed server stays down meanwhile, unless the HA manager starts it.
  - name: respond
    pause: 5m
recovery: { timeout: recovery-limit, settle: 12s }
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
