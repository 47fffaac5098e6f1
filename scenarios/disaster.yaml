# SPDX-License-Identifier: MIT
# All data volumes are lost at once, so there is no standby to promote. The cluster must be restored
# from the archive alone, and may lose only the commits that were not yet archived. Except on a
# lab, it needs --risk-all-data.
schema: ordeal/scenario-1
title: Erase all data volumes; the cluster must be restored from its archive
description: Writes return only after a restore from the archive.
workload: { kind: ledger, clients: 8, rate: 300/s, rows: 2 }
baseline: { for: 20s } # longer than the RPO limit, so that a larger loss can show
steady-state:
  - probe: writes.available
  - probe: replication.as-promised
method:
  - name: erase
    fault: node.erase
    target: { role: database, mode: all }
recovery: { timeout: recovery-limit + 60s, settle: 3s }
stop-conditions:
  - probe: writes.available
    false-for: failover-limit + 60s
checks:
  durability: { rpo: 12s }
  single-writer: {}
  failover-time: { max: promise + 30s }
  recovery: { max: recovery-limit }
  replication: {}
  steady-state: {}
  archive: {}
  restore: {}
