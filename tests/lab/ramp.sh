#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 60 s
# One ramp of the profile limits rises until the server gives way or is full. tests/soak/limits.sh has the others.
. tests/support/lab.sh "$1" "t-ramp-$$"
. tests/support/consumers.sh

lab_up
run_expecting 0 ramp limit-connections
check_holds limit 'c["verdict"] == "pass" and d["ramp"]["stress"] == "idle connections"'
[ "$(grep -c '"event":"step.level"' "$run/journal.ndjson")" -ge 2 ] || fail "the stress did not rise"
# The lab has max_connections = 200. On a busy host, the server can give way below that.
check_holds limit '(0 < d["ramp"]["held"] < d["ramp"]["gave_way"] < 200 if d["ramp"]["gave_way"]
    else 100 < d["ramp"]["held"] < 200 and d["ramp"]["cause"] == "limited by max_connections")'
