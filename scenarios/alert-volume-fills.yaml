# SPDX-License-Identifier: MIT
# A standby's data volume is filled up to a margin, so that the server keeps running.
schema: ordeal/scenario-1
title: Nearly fill a data volume; an alert must fire
workload: { kind: ledger, clients: 4, rate: 50/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: volume-fills
    fault: disk.fill
    target: { role: standby }
    with:
      leave: 4% of free_space, at least 256MiB
    for: until-alert
    expect: { failover: no }
recovery: { timeout: recovery-limit, settle: 1s }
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
  alerts: {}
