#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 40 s
# On a terminal, certify asks before its first fault.
# The cluster hides /tmp, where the source tree may be.
terminal=$(<tests/support/terminal.py) dialog=$(<"${0%.sh}.py")
. tests/support/loopback_cluster.sh "$@"

printf '%s\n' 'schema: ordeal/scenario-1' 'title: One' 'workload: { kind: ledger, clients: 1, rate: 50/s }' \
    'baseline: { for: 1s }' 'method: [{ pause: 1s }]' 'recovery: { settle: 0s }' 'checks: { durability: {} }' >one.yaml
printf 'schema: ordeal/profile-1\ntitle: One\nscenarios: [./one.yaml]\n' >profile.yaml
printf '%s\n' "$terminal" >terminal.py
python3 -B -c "$dialog" "$programs/ordeal"
