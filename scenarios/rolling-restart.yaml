# SPDX-License-Identifier: MIT
# As after a change of shared_buffers: the standbys restart in turn, and the primary after a
# switchover.
schema: ordeal/scenario-1
title: Restart one member after the other under load; each must replay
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
    fault: postgres.restart
    target: { role: standby }
    rolling: yes
    at: multixacts + 3s
    expect: { failover: no }
  - name: switchover
    switchover: yes
  - name: rejoin
    pause: until-healthy
  - name: last
    fault: postgres.restart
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
