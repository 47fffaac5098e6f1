# SPDX-License-Identifier: MIT
# Updates 5%, 50% and 95% of a table, without and with an index, and then a table five times as
# large, and measures each VACUUM. Use `ordeal compare-servers` to compare two versions, or its
# option --set to compare full_page_writes.
schema: ordeal/scenario-1
title: Measure the cost of VACUUM in seven cases
workload: { kind: ledger, clients: 8, rate: 50/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: case-1
    fault: postgres.vacuum
    target: { role: client }
    with: { case: 1, rows: 50000 }
    for: 7s
    hold-outage: promise + 10s
    expect: { restart: no }
  - name: case-2
    fault: postgres.vacuum
    target: { role: client }
    with: { case: 2, rows: 50000 }
    for: 7s
    hold-outage: promise + 10s
    after: case-1
    expect: { restart: no }
  - name: case-3
    fault: postgres.vacuum
    target: { role: client }
    with: { case: 3, rows: 50000 }
    for: 7s
    hold-outage: promise + 10s
    after: case-2
    expect: { restart: no }
  - name: case-4
    fault: postgres.vacuum
    target: { role: client }
    with: { case: 4, rows: 50000 }
    for: 7s
    hold-outage: promise + 10s
    after: case-3
    expect: { restart: no }
  - name: case-5
    fault: postgres.vacuum
    target: { role: client }
    with: { case: 5, rows: 50000 }
    for: 7s
    hold-outage: promise + 10s
    after: case-4
    expect: { restart: no }
  - name: case-6
    fault: postgres.vacuum
    target: { role: client }
    with: { case: 6, rows: 50000 }
    for: 7s
    hold-outage: promise + 10s
    after: case-5
    expect: { restart: no }
  - name: case-7
    fault: postgres.vacuum
    target: { role: client }
    with: { case: 7, rows: 50000 }
    for: 16s
    hold-outage: promise + 10s
    after: case-6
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
  vacuum: {}
