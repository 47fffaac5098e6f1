# SPDX-License-Identifier: MIT
# A restarted Patroni reads the settings of its running standby, and writes them back when the
# leader changes. None of them may be lost on the way.
schema: ordeal/scenario-1
title: Restart Patroni on the standbys, then switch over
baseline: { for: 2s }
method:
  - name: kill
    fault: process.kill
    target: { role: standby, mode: all, process: patroni }
  - name: restart
    pause: manager-cycle + 10s
  - name: switch
    switchover: yes
recovery: { timeout: recovery-limit, settle: 1s }
checks:
  durability: {}
  single-writer: {}
  recovery: { max: recovery-limit }
  replication: {}
