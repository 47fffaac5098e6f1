# SPDX-License-Identifier: MIT
# Each member that can be promoted becomes the primary in turn, and then the first one again. No
# setting is changed for that, so the HA manager may refuse a member, which fails nothing. A member
# that `ordeal doctor` finds unsafe is not promoted, and fails the run.
schema: ordeal/scenario-1
title: Make each member the primary; the standbys, the archive and the application must work
workload: { kind: ledger, clients: 4, rate: 100/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: first
    pause: until-healthy
  - name: standbys
    switchover: { to: { role: standby } }
    rolling: yes
    optional: yes
    expect: { failover: any }
  - name: back
    switchover: { to: { role: primary, as-of: start } }
    optional: yes
    expect: { failover: any }
  - name: done
    pause: until-healthy
recovery: { timeout: recovery-limit, settle: 1s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 60s
checks:
  members: {}
  durability: {}
  single-writer: {}
  failover-time: { max: promise }
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
