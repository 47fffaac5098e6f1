# SPDX-License-Identifier: MIT
# An unused replication slot, and then a lagging logical subscriber, retain WAL during a burst of
# writes. Every volume must keep its margin of free space.
schema: ordeal/scenario-1
title: Retain WAL with an abandoned slot and a lagging subscriber
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: slot
    fault: postgres.slot
    target: { role: primary }
    for: 14s
    expect: { restart: no }
  - name: burst
    fault: postgres.wal
    target: { role: client }
    with: { rate: 16MiB/s }
    for: 12s
    hold-outage: promise + 10s
    at: slot + 1s
    expect: { failover: no, restart: no }
  - name: subscriber
    fault: postgres.logical-lag
    target: { role: primary }
    with: { behind: 32MiB }
    for: 8s
    hold-outage: promise + 10s
    after: slot
    expect: { restart: no }
  - name: again
    fault: postgres.wal
    target: { role: client }
    with: { rate: 16MiB/s }
    for: 7s
    hold-outage: promise + 10s
    at: subscriber + 500ms
    expect: { restart: no }
recovery: { timeout: recovery-limit, settle: 5s }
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
  space: { margin: 30% }
