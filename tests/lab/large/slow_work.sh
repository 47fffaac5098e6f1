#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 600 s
# alone: its bursts of WAL must not stall commits for as long as a failover takes to begin
# limit: 1800 s
# Work that grows with the data is awaited, and nothing is destroyed because it is slow.
#
# usage: tests/lab/large/slow_work.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-slow-$$"
. tests/support/consumers.sh

disk_lab() {
    sed 's/^archive:/storage: disk\n&/; s/max_slot_wal_keep_size: .*/max_slot_wal_keep_size: 1GB/' \
        topologies/lab-archive.yaml >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
}

# Runs a scenario in which n1 gets a backlog, after the base backup. From then on, each of its
# uploads begins with the command BEFORE.
run_behind() { # CODE BEFORE SEGMENTS STEP CHECKS
    disk_lab
    sql n1 "ALTER SYSTEM SET archive_command = \$\$[ ! -e /tmp/behind ] || $2; $(sql n1 'SHOW archive_command')\$\$"
    sql n1 'SELECT pg_reload_conf()' >/dev/null
    cat >"$work/backlog.sql" <<SQL
\\! touch /tmp/behind
SELECT pg_logical_emit_message(false, 'test', ''), pg_switch_wal() FROM generate_series(1, $3);
CREATE TABLE on_a_standby ();
SQL
    cat >"$work/behind.yaml" <<YAML
schema: ordeal/scenario-1
title: Let the archiver fall behind
workload: { kind: ledger, clients: 2, rate: 20/s }
baseline: { for: 2s }
method: [{ action: backlog, expect: { failover: any } }, { pause: 2s }, $4]
checks: { durability: {}, $5 }
YAML
    run=$work/run-$SECONDS
    expect "$1" "$ordeal" run "$work/behind.yaml" -t "$topology" -o "$run" \
        --watch-for 0s --action "backlog=$ordeal lab exec --name $lab n1 -- psql -Xq -U ordeal_admin postgres <$work/backlog.sql"
}

kill_primary='{ fault: process.kill, target: { role: primary, process: everything } }'

case_backlog_of_a_former_primary() {
    run_behind 0 'sleep 4' 18 "$kill_primary" 'archive: {}, restore: {}, recovery: { max: 5m }'
    holds 'next(c for c in r["checks"] if c["name"] == "recovery")["value"] > 60000'
    journal_has '"event":"ha.rejoin","node":"n1","how":"rewind"'
}

case_failing_archiver() {
    run_behind 1 'exit 1' 3 "$kill_primary" 'archive: {}, recovery: {}'
    local gap kept
    says 'n1 has WAL that could not be archived'
    gap=$(report_of "$run" | grep -oP '\w{24}(?= is missing)' | sed -n 1p)
    kept=$(report_of "$run" | grep -oP 'kept in \K\S+' | sed -n 1p)
    on n1 "$pg_bin/pg_waldump" -n 1 "$kept/$gap"
}

case_slow_archiver() { run_behind 0 'sleep 3' 14 '{ pause: 1s }' 'archive: {}'; }

case_stuck_archiver() {
    run_behind 1 'exit 1' 2 '{ pause: 1s }' 'archive: {}'
    says 'is missing'
}

# A tenth of a CPU makes these files take as long as ten times as many.
case_many_files() {
    sed 's/^archive:/storage: disk\n&/; /name: n3/s/cpu: 200%/cpu: 10%/' topologies/lab-archive.yaml >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
    on n3 setpriv --reuid postgres env -C "$pg_data/base/1" sh -c 'seq 1000000 1100000 | xargs touch'
    sed 's/role: standby/node: n3/; s/recovery-limit/5m/; s,300/s,20/s,; s/, writes: auto//' \
        scenarios/standby-loss.yaml >"$work/loss.yaml"
    run_expecting 0 files "$work/loss.yaml"
    [ "$(grep -c 'starting PostgreSQL' "$run/logs/n3-postgresql.log")" = 1 ] || fail "n3 did not start once"
    grep -q 'syncing data directory' "$run/logs/n3-postgresql.log" || fail "the sync was not slow"
}

case_full_volume() {
    local node
    disk_lab
    for node in n1 n2 n3; do on "$node" setpriv --reuid postgres fallocate -l 1000M "$pg_data/base/1/999999"; done
    run_expecting 0 full primary-kill
}

run_cases backlog-of-a-former-primary failing-archiver slow-archiver stuck-archiver many-files full-volume -- "${@:2}"
