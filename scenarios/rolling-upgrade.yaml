# SPDX-License-Identifier: MIT
# A minor upgrade, during which the members run different versions. The action `upgrade` must give
# the node in ORDEAL_NODE its new programs, and restart PostgreSQL there (docs/actions.md).
schema: ordeal/scenario-1
title: Upgrade one member after the other under load; each must replay
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: multixacts
    fault: postgres.multixact
    target: { role: client }
    # With the interval, 30 minutes take under 1% of the transaction IDs on any hardware.
    with:
      { kind: savepoint, clients: 2, updaters: 0, parents: 100, interval: 1ms, reach: multixacts }
    for: 30m
    until: done
  - name: standbys
    action: upgrade
    target: { role: standby }
    rolling: yes
    at: multixacts + 3s
    expect: { failover: no }
  - name: mixed
    pause: 5s
  - name: replay
    pause: until-healthy
  - name: switchover
    switchover: yes
  - name: rejoin
    pause: until-healthy
  - name: last
    action: upgrade
    target: { role: primary, as-of: start }
    expect: { failover: no }
  - name: done
    pause: until-healthy
recovery: { timeout: recovery-limit, settle: 1s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 60s
checks:
  durability: {}
  single-writer: {}
  failover-time: { max: promise }
  recovery: { max: recovery-limit, allow-rebuild: no }
  replication: {}
  steady-state: {}
