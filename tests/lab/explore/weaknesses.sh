#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 400 s
# limit: 3600 s
# `ordeal explore` finds a planted weakness within 12 minutes, and shrinks it to at most three faults
# that fail as an ordinary scenario. The weakness is that a stale standby may be promoted.
#
# usage: [SEED=N] [KEEP=DIRECTORY] tests/lab/explore/weaknesses.sh BUILD
. tests/support/lab.sh "$1" "t-explore-$$"
. tests/support/explore.sh

sed 's/promote: safe/promote: allow-loss/' topologies/lab-quorum.yaml >"$work/lab.yaml"
lab_up -t "$work/lab.yaml"
explore 1 stale-standby --for 12m --seed "${SEED-1}" --repeat 2 --beyond-quorum
summarize stale-standby
explored 'e["minimal"]["check"] == "durability" and e["shrunk"] and len(e["minimal"]["faults"]) <= 3'
explored 'e["reproduced"] > 0'
expect 1 "$ordeal" run "$results/minimal.yaml" -t "$topology" -o "$results/again"
says '^FAIL +durability'
