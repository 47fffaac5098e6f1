# SPDX-License-Identifier: MIT
# The same contention before, with autovacuum as eager as it can be, and with somebody who freezes the rows' table all the time:
# what it brings to vacuum such tables often.
schema: ordeal/scenario-1
title: MultiXact contention, and the relief of vacuum
workload: { kind: ledger, clients: 8, rate: 200/s, rows: 2 }
probes: { interval: 25ms, direct-interval: 100ms } # no outage is timed: the processors are for the stress
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: before
    fault: postgres.multixact
    target: { role: client }
    for: 20s
    expect: { failover: no }
  - name: eager
    fault: postgres.settings
    target: { role: primary }
    with: { settings: "autovacuum_naptime=1s; autovacuum_vacuum_threshold=0; autovacuum_vacuum_scale_factor=0; autovacuum_vacuum_cost_delay=0; vacuum_multixact_freeze_min_age=0" }
    for: 24s
    after: before
  - name: with-vacuum
    fault: postgres.multixact
    target: { role: client }
    with: { reach: multixacts } # a relief that works leaves no reads
    for: 20s
    at: eager + 2s
    expect: { failover: no }
  - name: with-freeze
    fault: postgres.multixact
    target: { role: client }
    with: { freeze: yes, reach: multixacts }
    for: 20s
    after: eager
    expect: { failover: no }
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
