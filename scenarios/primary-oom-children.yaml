# SPDX-License-Identifier: MIT
# The primary's control group runs out of memory again and again, and each time the kernel kills another process of it: the
# postmaster ends all sessions and recovers. An HA manager may promote another node where that takes long. The archiver and an HA
# agent (Patroni beside its server) are victims where there are any; the lab topologies/lab-node.yaml has an archiver.
schema: ordeal/scenario-1
title: The kernel kills the primary's children for memory, one after the other
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method: # a kill takes the longer the busier the host is, and two at once are refused: each begins when the one before is over
  - name: backend
    fault: memory.oom
    target: { role: primary, process: backend }
  - pause: 3s
  - name: walwriter
    fault: memory.oom
    target: { role: primary, process: walwriter }
  - pause: 3s
  - name: checkpointer
    fault: memory.oom
    target: { role: primary, process: checkpointer }
  - pause: 3s
  - name: archiver
    fault: memory.oom
    target: { role: primary, process: archiver }
    optional: yes
  - pause: 3s
  - name: ha-agent
    fault: memory.oom
    target: { role: primary, process: named }
    with: { name: patroni }
    optional: yes
recovery: { timeout: recovery-limit, settle: 3s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 60s
checks:
  durability: {}
  single-writer: {}
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
