# SPDX-License-Identifier: MIT
schema: ordeal/scenario-1
title: Freeze a standby for longer than the test waits
baseline: { for: 1s }
method:
  - name: freeze
    fault: process.freeze
    target: { role: standby, process: walreceiver }
    for: 2m
checks: { durability: {} }
