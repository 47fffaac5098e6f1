# SPDX-License-Identifier: MIT
# Patroni restarts beside a hung primary that has just been replaced, and cannot read its settings.
# When that server wakes up, its commits must still wait for a standby.
schema: ordeal/scenario-1
title: Restart Patroni beside a hung primary; it must keep synchronous replication
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 3s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: freeze
    fault: process.freeze
    target: { role: primary, process: everything }
    for: failover-limit + 10s
    until: restart
    expect: { failover: yes }
  - name: kill
    fault: process.kill
    target: { role: primary, as-of: start, process: patroni }
    at: freeze + 45s
    or-at: promotion
  # Long enough for Patroni to give up on the server and rewrite its configuration, but not to
  # demote it.
  - name: restart
    pause: 6s
recovery: { timeout: recovery-limit, settle: 2s }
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
  change-stream: {}
