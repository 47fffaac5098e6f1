# SPDX-License-Identifier: MIT
# The primary's cgroup repeatedly runs out of memory, and the kernel kills a different process each
# time. The postmaster terminates all sessions and runs crash recovery; if that takes long, the HA
# manager may promote another node. No acknowledged commit may be lost. The archiver and Patroni are
# killed too where they run; topologies/lab-node.yaml has an archiver.
schema: ordeal/scenario-1
title: OOM-kill the primary's child processes one after another
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
# Each kill starts after the previous one has ended: a kill takes longer on a busy host, and two at
# once are rejected.
method:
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
