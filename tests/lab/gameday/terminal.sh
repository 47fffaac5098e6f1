#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 85 s
# Game days through a pseudo-terminal, with the live page open in Chromium; see play.py.
. tests/support/lab.sh "$1" "t-gameday-$$"

lab_up
PYTHONPATH=tests/support /usr/bin/python3 -B tests/lab/gameday/play.py "$ordeal" \
    "$labs/$lab/topology.yaml" "$work" "${@:2}" || fail "the game day"
