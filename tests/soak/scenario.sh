#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A shipped scenario has the outcome that scenarios/README.md states, on the lab that it names.
#
# usage: tests/soak/scenario.sh BUILD SCENARIO
. tests/support/lab.sh "$1" "t-scenario-$$"
. tests/support/outcomes.sh

options=()
case $2 in
failover) options=(--action "failover=$ordeal lab exec --name $lab n1 -- \
    $venv/bin/patronictl -c /var/lib/ordeal/patroni/patroni.yml switchover --force") ;;
esac
run_as_documented "$2" --strict "${options[@]}"
cat "$work/out"
[ "$2" != archive-lies ] || reported "$run" '^  archive +fail.*[0-9A-F]{24} is missing'
