# SPDX-License-Identifier: MIT
# archive_command reports success but stores nothing. No cluster withstands this, so the run MUST
# FAIL and name the missing segments. It shows that the checks can read your archive, and whether
# your own monitoring notices. The WAL gap is permanent: take a base backup afterwards.
# Except on a lab, it needs --risk-all-data.
schema: ordeal/scenario-1
title: Make archive_command discard WAL; the run must fail
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 5s }
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: lie
    fault: archive.command
    target: { role: primary }
    with: { kind: lie }
    for: 12s
    expect: { failover: no }
recovery: { timeout: recovery-limit, settle: 8s }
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
  archive: {}
  backup: {}
  restore: {}
  space: {}
