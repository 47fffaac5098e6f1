# SPDX-License-Identifier: MIT
# Everything in the primary's zone fails at the same time: members, DCS members, proxies and the
# archive's storage. The other zones must have every acknowledged commit and take over. A power
# driver may erase local drives, so only nodes that are nothing but members lose power.
schema: ordeal/scenario-1
title: Lose the primary's zone; a failover must follow
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: zone
    fault: node.power-loss
    only-if: power-driver
    target: { role: plain-member, zone: of-primary, mode: all, as-of: start }
    for: until-failover
    expect: { failover: yes }
  - name: members
    fault: node.isolate
    only-if: no-power-driver
    target: { role: plain-member, zone: of-primary, mode: all, as-of: start }
    at: 0s
    for: until-failover
    expect: { failover: yes }
  - name: infrastructure
    fault: node.isolate
    target: { role: infrastructure, zone: of-primary, mode: all, as-of: start }
    at: 0s
    for: until-failover
    expect: { failover: yes }
recovery: { timeout: recovery-limit + 30s, settle: 3s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 60s
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: promise }
  recovery: { max: recovery-limit + 30s }
  replication: {}
  steady-state: {}
