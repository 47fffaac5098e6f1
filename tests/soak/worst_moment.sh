#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The scenarios of the worst moment strike near it, and pass under both HA managers.
#
# usage: tests/soak/worst_moment.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-worst-$$"
. tests/support/large.sh

small_lab() { # FILE
    sed -e 's/ max_wal_size: .*/ max_wal_size: 256MB/; s/ wal_keep_size: .*/ wal_keep_size: 512MB/' \
        -e 's/failover: [0-9]*s/failover: 120s/' "topologies/$1" >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
}

# Prints the redo point and the bytes since it, five times a second, until the primary's session ends.
poll() { # SECONDS
    printf '%s\n' 'SELECT redo_lsn, pg_current_wal_lsn() - redo_lsn FROM pg_control_checkpoint() \watch 0.2' |
        "$ordeal" lab exec --name "$lab" "$(primary)" -- timeout "$1" psql -XAtq -F ' ' -U ordeal_admin postgres | grep / || true
}

case_near_the_peak() {
    local round peak struck
    small_lab lab-patroni.yaml
    { cat "$topology"; echo 'load: { wal-rate: 4MB/s }'; } >"$work/loaded.yaml"
    printf '%s\n' 'schema: ordeal/scenario-1' 'title: Only the load' 'method: [{ pause: 130s }]' \
        'checks: { durability: {} }' >"$work/control.yaml"
    poll 160 >"$work/polled" &
    run_expecting 0 control "$work/control.yaml" "$work/loaded.yaml"
    wait $!
    [ "$(cut -d ' ' -f 1 "$work/polled" | uniq | wc -l)" -ge 3 ] || fail "fewer than two checkpoints ended"
    peak=$(cut -d ' ' -f 2 "$work/polled" | sort -n | tail -n 1)
    for round in 1 2 3; do
        poll 600 >"$work/polled" 2>/dev/null &
        restarts_as_logged "oom-$round" backend-oom-before-checkpoint "$work/loaded.yaml"
        wait $!
        struck=$(tail -n 1 "$work/polled" | cut -d ' ' -f 2)
        echo "table: run $round: $((struck >> 20)) of $((peak >> 20)) MiB"
        [ $((struck * 100)) -ge $((peak * 80)) ] || fail "run $round struck below 80%"
    done
}

without_a_stated_load() { # FILE
    local scenario
    small_lab "$1"
    for scenario in backend-oom-before-checkpoint replay-behind-and-primary-loss backup-and-primary-loss; do
        run_expecting 0 "$scenario-$SECONDS" $scenario
        journal_has 'as fast as the standbys and the archiver follow'
        journal_has 'of the worst case'
    done
}

case_patroni() { without_a_stated_load lab-patroni.yaml; }
case_manual_with_archive() { without_a_stated_load lab-archive.yaml; }

run_cases near-the-peak patroni manual-with-archive -- "${@:2}"
