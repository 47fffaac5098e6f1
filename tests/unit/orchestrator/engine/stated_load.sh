#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 330 s
# The topology's load, waits for a backlog, and the guard, on real servers.
. tests/support/loopback_cluster.sh "$@"

set_both() { # SETTING
    local host
    for host in db1 db2; do
        "$bin/psql" -qX -h $host.test -U postgres -c "ALTER SYSTEM SET $1" -c 'SELECT pg_reload_conf()' >/dev/null
    done
}

run_under() { # CODE TEXT LOAD STEPS
    { cat topology.yaml; echo "load: { table-size: 8MB, $3 }"; } >loaded.yaml
    cat >scenario.yaml <<YAML
schema: ordeal/scenario-1
title: Under load
workload: { kind: ledger, clients: 1, rate: 20/s }
needs-load: yes
baseline: { for: 1s }
method: [$4]
recovery: { settle: 1s }
checks: { durability: {}, recovery: {} }
YAML
    rm -rf run
    ordeal_gives "$1" "$2" run scenario.yaml -t loaded.yaml -o run
}

within() { # KEY LEAST MOST: its last value in the events of the load and the waits
    grep -E '"event":"(load.rate|step.waited)"' run/journal.ndjson | grep -oP "\"$1\":\K[\d.]+" |
        awk -v least="$2" -v most="$3" '{ v = $1 } END { exit !(v >= least && v <= most) }' ||
        { cat out; fail "$1 is not within $2 to $3"; }
}

hold='{ name: hold, fault: process.freeze, target: { role: standby, process: startup }, for: 2m, until: end },
  { at: hold + 10ms, pause: 1m, wait-for: { probe: backlog.replay, at-least: 100% } }'

case_segment_switches() {
    printf '%s\n' 'SELECT pg_switch_wal() \watch 4' | "$bin/psql" -qX -h db1.test -U postgres >/dev/null &
    run_under 0 'the time limit ended the wait' 'wal-rate: 1MB/s' \
        '{ pause: 2s, wait-for: { probe: backlog.redo, at-most: 0.001% } }'
    within wal_bytes_per_second 890000 1210000
    run_under 2 'the load was not reached' 'wal-rate: 1MB/s, running: yes' '{ pause: 1s }'
    kill $!
}

# pg_stat_wal does not count a CALL until it ends, and this one ends at the first crash.
case_running_call() {
    local crash='fault: process.kill, target: { role: primary, process: backend }, expect: { writes: return }'
    sql "CREATE PROCEDURE batches() LANGUAGE plpgsql AS 'BEGIN LOOP
         PERFORM pg_logical_emit_message(true, ''test'', repeat(''x'', 500000)), pg_sleep(0.2); COMMIT; END LOOP; END'"
    sql 'CALL batches()' 2>/dev/null &
    run_under 2 'before step second, the WAL rate' 'wal-rate: 1500kB/s, running: yes' \
        "{ name: first, $crash }, { pause: 3s }, { pause: until-healthy }, { name: second, $crash }"
    grep -q 'load already running' run/report.html
}

case_programs_and_replay() {
    echo 'SELECT 1' >one.sql
    run_under 0 'of the worst case (2 s)' 'replay-delay: 2s, programs: [{ name: app, pgbench: { scripts: one.sql, rate: 50/s } }]' \
        "$hold, { name: end, pause: 5s, wait-for: { probe: replication.streaming } }"
    ordeal_gives 0 'of the worst case (2 s)' replay run -o again
}

case_guard() {
    set_both "max_slot_wal_keep_size = '128MB'"
    sql CHECKPOINT "SELECT pg_create_physical_replication_slot('idle', true)"
    run_under 0 'the guard ended the wait' 'wal-rate: 3MB/s' "$hold, { name: end, pause: 4s }"
    output_has max_slot_wal_keep_size
    sql "SELECT 1 / count(*) FROM pg_replication_slots WHERE slot_name = 'idle' AND safe_wal_size > 0" \
        "SELECT pg_replication_slot_advance('idle', pg_current_wal_lsn())"
    run_under 2 'the guard had stopped it' 'wal-rate: 3MB/s' '{ pause: 30s }, { pause: 1s }'
    sql "SELECT 1 / count(*) FROM pg_replication_slots WHERE slot_name = 'idle' AND safe_wal_size > 0" \
        "SELECT pg_drop_replication_slot('idle')"
    set_both 'max_slot_wal_keep_size = -1'
}

case_no_stated_load() {
    set_both "max_slot_wal_keep_size = '160MB'"
    run_under 0 'as fast as the standbys and the archiver follow' '' ''
    within wal_bytes_per_second 1000000 4800000
}

case_remote_apply() {
    set_both 'synchronous_commit = remote_apply'
    run_under 4 'does not apply' '' "$hold, { name: end, pause: 1s }"
}

set_both "max_wal_size = '64MB'"
run_cases segment-switches running-call programs-and-replay guard no-stated-load remote-apply -- "${@:2}"
