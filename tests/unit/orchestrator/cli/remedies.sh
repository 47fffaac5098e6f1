#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 70 s
# Runs are broken in several ways, and the command that Ordeal then names is run as it was printed.
# tests/lab/remedies.sh has the commands that need a lab, and test_fingerprint_* those for leftovers.
# The soak has the commands after the death of the orchestrator.
# shellcheck disable=SC2016 # the backquotes are those of the messages
. tests/support/loopback_cluster.sh "$@"
PATH=$programs:$bin:$PATH
mv topology.yaml 'the cluster.yaml'
cluster=(-t 'the cluster.yaml')
trap '[ $? -eq 0 ] || cat out' EXIT

printed() { # BEGINNING: the first command in backquotes that begins so, wherever the output is wrapped
    tr -s ' \n' ' ' <out | grep -o "\`$1[^\`]*\`" | head -n 1 | tr -d '`' | grep . || fail "no command $1 was printed" >&2
}

follow() { # CODE TEXT COMMAND
    local status=0
    [ -n "$3" ] || exit 1
    sh -c "$3" >out 2>&1 || status=$?
    [ "$status" -eq "$1" ] || fail "$3: exit $status, expected $1"
    output_has "$2"
}

query() { psql -XAt -h "$1.test" -U postgres -d app -c "$2"; }
has_no_schema() { [ "$(query db1 "SELECT count(*) FROM pg_namespace WHERE nspname LIKE 'ordeal%'")" = 0 ]; }
is_synchronous() { [ "$(query db1 'SELECT sync_state FROM pg_stat_replication')" = sync ]; }
has_slots() { [ "$(query db1 'SELECT count(*) FROM pg_replication_slots')" = "$1" ]; }
is_idle() { ! ordeal status "${cluster[@]}" | grep -q "$1"; }
run_id() { grep -m 1 -o '"run":"[^"]*' "$1/journal.ndjson" | head -n 1 | cut -d '"' -f 4; }

for length in 100ms 60s; do
    cat >"$length.yaml" <<YAML
schema: ordeal/scenario-1
title: Wait
workload: { kind: ledger, clients: 1, rate: 20/s }
baseline: { for: 1s }
method: [{ name: wait, pause: $length }]
recovery: { timeout: 3s, settle: 0s }
checks: { durability: {} }
YAML
done

begin() { # DIRECTORY: a run that has reached its method
    ordeal run 60s.yaml "${cluster[@]}" -o "$1" >out 2>&1 &
    pid=$!
    until_ok 60 grep -q '"phase":"method"' "$1/journal.ndjson"
}

ended() { # CODE
    local status=0
    wait "$pid" || status=$?
    [ "$status" -eq "$1" ] || fail "the run: exit $status, expected $1"
}

case_all_down() {
    begin down
    for host in db1 db2; do on_node "$host" "${as_postgres[@]}" pg_ctl -s -D "$work/node/data" -m immediate stop; done
    kill -TERM "$pid"
    ended 5
    start_server db1 127.0.0.11
    start_server db2 127.0.0.12
    until_ok 60 is_synchronous
    cp -a down down.before
    follow 5 'schema ordeal in database app' "$(printed 'ordeal recover')"
    follow 0 'db1 clean' "$(printed 'ordeal recover RUN' | sed 's/RUN/down/')"
    has_no_schema || fail "the schema is still there"
    diff -r down.before down || fail "the finished run was changed"
    ordeal_gives 0 'not compared' recover "${cluster[@]}"
}

case_died() {
    begin 'the dead'
    kill -KILL "$pid"
    ended 137
    until_ok 60 is_idle "$(run_id 'the dead')"

    cp -a 'the dead' damaged
    sed -i '3s/.*/damaged/' damaged/journal.ndjson
    ordeal_gives 4 'undoes all faults' recover damaged "${cluster[@]}"
    follow 5 'left by Ordeal' "$(printed 'ordeal recover')"

    ordeal_gives 0 'its table is kept in schema' run 100ms.yaml "${cluster[@]}" -o next
    local compare collect
    compare=$(printed 'ordeal recover -t') collect=$(printed 'ordeal recover RUN')
    follow 5 'left by Ordeal' "$compare"
    follow 3 'the orchestrator died' "${collect/RUN/\'the dead\'}"
    has_no_schema || fail "the schema is still there"
    ordeal_gives 4 'has already finished' recover 'the dead'
    follow 3 'the orchestrator died' "$(printed 'ordeal report')"
}

case_halted() {
    begin halted
    ordeal halt "${cluster[@]}" >/dev/null
    ended 3
    follow 0 '3 of 3 nodes' "$(printed 'ordeal resume')"
    touch state-db1/halt
    ordeal_gives 4 'emergency stop is active' run 100ms.yaml "${cluster[@]}" -o refused
    follow 0 'released' "$(printed 'ordeal resume')"
    touch state-db1/halt
    ordeal_gives 4 "remove $work/state-db1/halt" inject postgres.slot "${cluster[@]}" --target db1 --for 1s
    local resume
    resume=$(printed 'ordeal resume')
    rm "$(grep -o "$work/[^ ]*/halt" out | head -n 1)"
    follow 0 'db1 was not halted' "$resume"
}

case_active_fault() {
    ordeal inject postgres.slot "${cluster[@]}" --target db1 --for 60s >inject.out 2>&1 &
    pid=$!
    until_ok 60 has_slots 2
    ordeal doctor "${cluster[@]}" >out 2>&1 || true
    follow 0 '1 undone' "$(printed 'ordeal recover')"
    has_slots 1 || fail "the slot is still there"
    kill "$pid"
    wait "$pid" || true
}

case_paused_replay() {
    query db2 'SELECT pg_wal_replay_pause()' >/dev/null
    ordeal_gives 4 'WAL replay is paused' run 100ms.yaml "${cluster[@]}" -o paused
    query db2 "SELECT $(grep -o 'resume it with [a-z_]*()' out | head -n 1 | cut -d ' ' -f 4)" >/dev/null
    [ "$(query db2 'SELECT pg_is_wal_replay_paused()')" = f ] || fail "replay is still paused"
}

case_damaged_state() {
    echo '{' >state-db1/before.json
    ordeal_gives 5 'db1 NOT clean' recover "${cluster[@]}"
    ordeal_gives 5 'Remove that file' recover "${cluster[@]}" --accept
    rm "$(grep -o "$work/[^ :]*/before.json" out | head -n 1)"
    ordeal_gives 0 'not compared' recover "${cluster[@]}"
}

case_unwritten_report() {
    begin 'no report'
    mkdir 'no report/report.html'
    kill -TERM "$pid"
    ended 3
    rmdir 'no report/report.html'
    follow 3 'interrupted by SIGTERM' "$(printed 'ordeal report')"
    [ -s 'no report/report.html' ] || fail "the report was not written"
}

until_ok 60 is_synchronous
run_cases all-down halted active-fault paused-replay damaged-state unwritten-report + died -- "${@:2}"
