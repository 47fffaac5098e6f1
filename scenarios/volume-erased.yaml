# SPDX-License-Identifier: MIT
# The data volume is replaced by an empty one, as after the loss of an instance store. A standby
# must take over with no lost commit, and the node must be rebuilt from scratch. The action
# `rebuild`, if the topology has one, runs after the failover: it stands for your provisioning.
schema: ordeal/scenario-1
title: Erase the primary's data volume; the node must be rebuilt
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: erase
    fault: node.erase
    target: { role: primary }
    expect: { writes: return }
  - name: failover
    only-if: rebuild-action
    after: erase + 2s
    pause: failover-limit
    wait-for: { probe: writes.available }
  - name: provision
    only-if: rebuild-action
    action: rebuild
    target: { role: primary, as-of: start }
recovery: { timeout: recovery-limit + 60s, settle: 1s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 60s
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: promise }
  recovery: { max: recovery-limit + 60s }
  replication: {}
  steady-state: {}
