#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# An OOM kill strikes near the peak of the WAL to replay, as an independent client measures it. Without a stated
# load, the loss of the primary at that moment passes under both HA managers.
#
# usage: tests/soak/worst_moment.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-worst-$$"
. tests/support/large.sh
. tests/support/outcomes.sh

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
    local peak struck
    small_lab lab-patroni.yaml
    { cat "$topology"; echo 'load: { wal-rate: 4MB/s }'; } >"$work/loaded.yaml"
    printf '%s\n' 'schema: ordeal/scenario-1' 'title: Only the load' 'method: [{ pause: 130s }]' \
        'checks: { durability: {} }' >"$work/control.yaml"
    poll 160 >"$work/polled" &
    run_expecting 0 control "$work/control.yaml" "$work/loaded.yaml"
    wait $!
    [ "$(cut -d ' ' -f 1 "$work/polled" | uniq | wc -l)" -ge 3 ] || fail "fewer than two checkpoints ended"
    peak=$(cut -d ' ' -f 2 "$work/polled" | sort -n | tail -n 1)
    poll 600 >"$work/polled" 2>/dev/null &
    restarts_as_logged oom backend-oom-before-checkpoint "$work/loaded.yaml"
    wait $!
    struck=$(tail -n 1 "$work/polled" | cut -d ' ' -f 2)
    echo "table: $((struck >> 20)) of $((peak >> 20)) MiB were left to replay"
    [ $((struck * 100)) -ge $((peak * 80)) ] || fail "the run struck below 80%"
}

ran_without_a_stated_load() {
    journal_has 'as fast as the standbys and the archiver follow'
    journal_has 'of the worst case'
}

# The shipped lab has no archive, so it must keep enough WAL for the rewind.
case_patroni() {
    run_as_documented backup-and-primary-loss --strict
    ran_without_a_stated_load
}

case_manual_with_archive() {
    small_lab lab-archive.yaml
    run_expecting 0 manual backup-and-primary-loss
    ran_without_a_stated_load
}

run_cases near-the-peak patroni manual-with-archive -- "${@:2}"
