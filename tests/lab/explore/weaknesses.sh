#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 980 s
# alone: it compares measured times
# limit: 3600 s
# `ordeal explore` finds a planted weakness within 12 minutes, and shrinks it to at most three faults
# that fail as an ordinary scenario.
#
# usage: [SEED=N] [KEEP=DIRECTORY] tests/lab/explore/weaknesses.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-explore-$$"
. tests/support/explore.sh

finds() { # NAME CHECK OPTION...
    explore 1 "$1" --for 12m --seed "${SEED-1}" --repeat 2 "${@:3}"
    summarize "$1"
    explored "e['minimal']['check'] == '$2' and e['shrunk'] and len(e['minimal']['faults']) <= 3"
    explored 'e["reproduced"] > 0'
    expect 1 "$ordeal" run "$results/minimal.yaml" -t "$topology" -o "$results/again"
    says "^FAIL +$2"
}

stale_standby() {
    sed 's/promote: safe/promote: allow-loss/' topologies/lab-quorum.yaml >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
    finds stale_standby durability --beyond-quorum
}

no_fencing() {
    sed 's/promote: safe/promote: allow-loss/; s/fence: control/fence: none/; s/durability: quorum/durability: local/' \
        topologies/lab-quorum.yaml >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
    for node in n1 n2 n3; do
        sql $node "ALTER SYSTEM SET synchronous_standby_names = ''"
        sql $node 'SELECT pg_reload_conf()' >/dev/null
    done
    finds no_fencing single-writer
}

not_strict() {
    sed 's/synchronous_mode_strict: true/synchronous_mode_strict: false/' topologies/lab-patroni.yaml >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
    finds not_strict durability --beyond-quorum
}

cases=("${@:2}")
[ $# -gt 1 ] || cases=(no_fencing stale_standby not_strict)
for name in "${cases[@]}"; do
    "$name"
    expect 0 "$ordeal" lab down --name "$lab"
done
