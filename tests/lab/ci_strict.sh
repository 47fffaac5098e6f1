#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 140 s
# The README's command for CI passes every scenario of its profile on the default lab.
. tests/support/lab.sh "$1" "t-strict-$$"

lab_up
expect 0 "$ordeal" run ci --strict -t "$labs/$lab/topology.yaml" -o "$work/ci"
[ "$(grep -cE '^[a-z-]+ +pass( |$)' "$work/out")" = "$(grep -c '^  - ' scenarios/ci.yaml)" ] ||
    fail "not every scenario has passed: $(cat "$work/out")"
junit_agrees "$work/ci" 0
