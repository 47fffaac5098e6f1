# SPDX-License-Identifier: MIT
# A synchronous standby runs short of memory and swaps. Then the kernel kills its walreceiver, from
# which it recovers, and its startup process, which stops the server. The other standby is enough
# for the quorum throughout.
schema: ordeal/scenario-1
title: Make a standby swap, then OOM-kill its processes; no failover may follow
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: squeeze
    fault: memory.pressure
    target: { role: standby }
    with: { swapped: 25%, ramp: 8s }
    for: 19s
    optional: yes # needs swap
    expect: { failover: no, writes: auto }
  - name: receiver
    fault: memory.oom
    target: { role: standby, process: walreceiver }
    expect: { failover: no, writes: auto }
  - name: replay
    fault: memory.oom
    target: { role: standby, process: startup }
    at: receiver + 5s
    expect: { failover: no, writes: auto }
  - name: watch
    pause: 3s
recovery: { timeout: recovery-limit, settle: 1s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit
checks:
  durability: {}
  single-writer: {}
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
