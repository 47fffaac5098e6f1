# SPDX-License-Identifier: MIT
# As in a reset of an NVMe controller, I/O waits beyond the kernel's timeout of 30 s and then
# resumes. Reads stall only on device-mapper, such as LVM. The promise counts from the end of the
# stall, and a failover is allowed.
schema: ordeal/scenario-1
title: Stall the primary's disk for 35 s; writes must resume
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: disk
    fault: disk.freeze
    target: { role: primary }
    with: { reads: yes }
    for: 35s
    expect: { failover: any, writes: may-stall }
recovery: { timeout: recovery-limit, settle: 3s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 95s
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: promise }
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
