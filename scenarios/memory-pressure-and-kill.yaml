# SPDX-License-Identifier: MIT
# The primary is killed at peak memory pressure. The pressure stays on the node until after the
# failover, like a leak in another process; under systemd with cgroup v2 it ends with the server.
# Its effect is therefore also measured before the kill.
schema: ordeal/scenario-1
title: Kill the primary while it swaps; writes must resume
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: squeeze
    fault: memory.pressure
    target: { role: primary }
    with: { swapped: 25%, ramp: 8s }
    for: 24s
    hold-outage: promise + 10s
    expect: { restart: no }
  - name: kill
    fault: process.kill
    target: { role: primary, process: everything }
    at: squeeze + 19s
    expect: { writes: return }
recovery: { timeout: recovery-limit, settle: 2s }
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
