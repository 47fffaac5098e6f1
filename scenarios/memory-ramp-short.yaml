# SPDX-License-Identifier: MIT
# connections-to-crash, shortened for a server with about 1 GiB of memory and swap, as on a lab.
# Sessions fill the memory and then the swap, until the kernel kills a backend and the server
# restarts. No acknowledged commit may be lost. On a larger server, use connections-to-crash.
schema: ordeal/scenario-1
title: Fill a small server's memory and swap until an OOM kill; writes must resume
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: ramp
    fault: postgres.connections
    target: { role: client }
    with: { connections: 60, step: 10, hold: 1s, fill: 200%, reach: exhaustion }
    for: 40s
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
