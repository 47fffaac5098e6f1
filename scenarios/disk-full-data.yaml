# SPDX-License-Identifier: MIT
# Something fills the volume of the primary's data: every statement that needs a new block fails, while the server looks
# well and its WAL goes on. A standby has room.
schema: ordeal/scenario-1
title: The primary has no room for data
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: disk
    fault: disk.fill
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
