#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 400 s
# The primary's data goes only when another member has taken over. Under Patroni, on volumes without room for two copies, whose
# mount points belong to root.
. tests/support/lab.sh "$1" "t-successor-$$"
. tests/support/patroni.sh
. tests/support/bystander.sh

bystander_begin "$(with_small_volumes topologies/lab-patroni.yaml)"
for node in $members; do on "$node" chown root: /var/lib/postgresql; done

configure() { patronictl edit-config --force -q "${@/#/--set=}"; } # KEY=VALUE...
has_roles() { [ "$(patronictl list -f tsv | grep -c "$1.*streaming")" = 2 ]; } # ROLE of both standbys

scenario() { # STEP...
    cat >"$work/erase.yaml" <<END
schema: ordeal/scenario-1
title: Erase the primary
workload: { clients: 2, rate: 50/s }
baseline: { for: 5s }
method:
$(printf '  - { %s }\n' "$@" 'fault: node.erase, target: { role: primary }, at: 8s')
recovery: { timeout: 60s, settle: 1s }
checks: { durability: {}, recovery: {} }
END
}

case_promoted() {
    expect 4 "$ordeal" inject node.erase --target role=standby,mode=all -t "$topology"
    says 'no room for two copies'
    run_expecting 0 promoted volume-erased
    says 'a real loss of n1.s drive would have left a gap'
}

# The setting changes after the preflight, so that Ordeal cannot know beforehand.
case_not_promoted() {
    local old
    old=$(leader)
    scenario 'pause: 1s'
    "$ordeal" run "$work/erase.yaml" -t "$topology" -o "$work/stuck" >"$work/out" 2>"$work/err" &
    until_ok 120 grep -q '"phase": *"baseline"' "$work/stuck/journal.ndjson"
    configure maximum_lag_on_failover=-1000000000 # every standby lags by more
    until_ok 120 grep -q '"fault.undone"' "$work/stuck/journal.ndjson"
    files_are_back "$old"
    # If it now loses the election, Patroni rewinds it, and pg_rewind removes its own files.
    on "$old" tar -C "$pg_data" -cf "$pg_data.tar" "key-of-$old" "scripts/$old"
    configure maximum_lag_on_failover=null
    code=0
    wait $! || code=$?
    cat "$work/out"
    [ "$code" = 1 ] || fail "exit code $code"
    reported "$work/stuck" "$old.*got its old data back"
    until_ok 60 has_roles Quorum
    on "$old" tar -C "$pg_data" -xpf "$pg_data.tar"
}

case_behind() {
    configure synchronous_mode=null synchronous_mode_strict=null
    until_ok 60 has_roles Replica
    scenario 'fault: process.freeze, target: { role: standby, mode: all }, with: { process: walreceiver }, for: 10s'
    run_expecting 2 behind "$work/erase.yaml" "$(promising local)"
    says 'further behind than maximum_lag_on_failover'
}

run_cases promoted not-promoted behind -- "${@:2}"
bystander_end
