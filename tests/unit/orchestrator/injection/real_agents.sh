#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 35 s
# Each user of the life cycle takes a fault from its injection to its undo, against real agents.
# A variant of tests/lab/run_killed.sh and of remedies.sh and ci_clean_up.sh in ../cli.
. tests/support/loopback_cluster.sh "$@"
trap '[ $? -eq 0 ] || cat out' EXIT

is() { [ "$("$bin/psql" -XAt -h db1.test -U postgres -c "$2")" = "$1" ]; } # VALUE QUERY
slot_is_gone() { is 1 'SELECT count(*) FROM pg_replication_slots' || fail "the fault's slot is still there"; }
has_events() { # DIRECTORY EVENTS
    local events
    events=$(grep -oP '"event":"\K(fault|settings)[^"]*' "$1/journal.ndjson" | xargs)
    [ "$events" = "$2" ] || fail "$1 has the events: $events"
}

for length in 1s 60s; do
    cat >"$length.yaml" <<YAML
schema: ordeal/scenario-1
title: Hold a slot
workload: { kind: ledger, clients: 1, rate: 20/s }
baseline: { for: 1s }
method: [{ name: slot, fault: postgres.slot, target: db1, for: $length }]
recovery: { timeout: 10s, settle: 0s }
checks: { durability: {} }
YAML
done

begin() { # DIRECTORY
    "$programs/ordeal" run 60s.yaml -t topology.yaml -o "$1" >out 2>&1 &
    pid=$!
    until_ok 60 grep -q '"event":"fault.injected"' "$1/journal.ndjson"
}

until_ok 60 is sync 'SELECT sync_state FROM pg_stat_replication'
ordeal_gives 0 'db1: undone: absent' inject postgres.slot -t topology.yaml --target db1 --for 1s
slot_is_gone

ordeal_gives 0 PASS run 1s.yaml -t topology.yaml -o passed --set work_mem=64kB
has_events passed "settings settings fault.inject fault.injected fault.observed fault.undo fault.heartbeats \
fault.undone settings.end settings.end"
slot_is_gone
is 4MB 'SHOW work_mem' || fail "the settings were not restored"

begin interrupted
kill -TERM "$pid"
wait "$pid" && status=0 || status=$?
[ "$status" -eq 3 ] || fail "the interrupted run: exit $status"
has_events interrupted 'fault.inject fault.injected fault.undo fault.heartbeats fault.undone'
slot_is_gone

begin died
kill -KILL "$pid"
wait "$pid" || true
ordeal_gives 3 'the orchestrator died' recover died -t topology.yaml
has_events died 'fault.inject fault.injected fault.undone'
slot_is_gone
