# SPDX-License-Identifier: MIT
# Runs the same contention three times: with unchanged settings, with the most aggressive autovacuum
# settings, and with continuous VACUUM (FREEZE) on the table. Shows the benefit of vacuuming such
# tables often. No failover may follow.
schema: ordeal/scenario-1
title: Measure how vacuum relieves MultiXact contention
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: before
    fault: postgres.multixact
    target: { role: client }
    for: 30s # the larger buffers of PostgreSQL 17 and later take about 20 s to overflow
    hold-outage: promise + 10s
    expect: { failover: no, restart: no }
  - name: eager
    fault: postgres.settings
    target: { role: primary }
    with:
      settings: >-
        autovacuum_naptime=1s; autovacuum_vacuum_threshold=0; autovacuum_vacuum_scale_factor=0;
        autovacuum_vacuum_cost_delay=0; vacuum_multixact_freeze_min_age=0
    for: 24s
    after: before
    expect: { restart: no }
  - name: with-vacuum
    fault: postgres.multixact
    target: { role: client }
    with: { reach: multixacts } # effective vacuuming leaves no disk reads
    for: 20s
    hold-outage: promise + 10s
    at: eager + 2s
    expect: { failover: no, restart: no }
  - name: with-freeze
    fault: postgres.multixact
    target: { role: client }
    with: { freeze: yes, reach: multixacts }
    for: 20s
    hold-outage: promise + 10s
    after: eager
    expect: { failover: no, restart: no }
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
  slru: {}
