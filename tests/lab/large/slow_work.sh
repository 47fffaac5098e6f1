#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 370 s
# alone: its bursts of WAL must not stall commits for as long as a failover takes to begin
# limit: 1800 s
# Work that grows with the data is awaited, and nothing is destroyed because it is slow.
#
# usage: tests/lab/large/slow_work.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-slow-$$"
. tests/support/large.sh

case_backlog_of_a_former_primary() {
    run_behind 0 'sleep 4' 18 "$kill_primary" 'archive: {}, restore: {}, recovery: { max: 5m }'
    holds 'next(c for c in r["checks"] if c["name"] == "recovery")["value"] > 60000'
    journal_has '"event":"ha.rejoin","node":"n1","how":"rewind"'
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

run_cases backlog-of-a-former-primary many-files full-volume -- "${@:2}"
