#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# limit: 7200 s
# A Patroni cluster whose primary is an emulated Debian machine with systemd, cgroup v2, NVMe drives
# and a power switch, reached through init and deploy. Its unit is Debian's unless a case changes it.
#
# usage: tests/lab/staging/machine.sh BUILD [CASE...]
. tests/support/staging.sh "$1"
. tests/support/machine.sh
. tests/support/machine_cases.sh

cases=("${@:2}")
[ $# -gt 1 ] || cases=("${machine_cases[@]}")
machine_up
machine_deploy
for case in "${cases[@]}"; do
    "$case"
done
nothing_is_left
