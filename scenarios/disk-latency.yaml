# SPDX-License-Identifier: MIT
# Every operation of the primary's disk takes 20 ms longer. Needs a device-mapper layer below the
# volume; slow-disk-primary works without one.
schema: ordeal/scenario-1
title: Add latency to the primary's disk; writes must go on or resume
workload: { kind: ledger, clients: 8, rate: 100/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: slow
    fault: disk.delay
    target: { role: primary }
    with: { delay: 20ms }
    for: 8s
    expect: { failover: any }
    optional: yes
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
