# SPDX-License-Identifier: MIT
# Every statement that needs a new block fails, while the server looks healthy and still writes WAL.
# The standbys have free space. No acknowledged commit may be lost.
schema: ordeal/scenario-1
title: Fill the primary's data volume; writes must resume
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
