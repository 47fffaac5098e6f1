#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 55 s
# Two clusters have a file of no relation in their newest pgBackRest backup, and differ only in one
# torn page of that file. PostgreSQL never reads it, but pgBackRest flags the backup.
#
# usage: tests/lab/damaged_backup.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-damaged-$$"
. tests/support/archive.sh
topology=$labs/$lab/topology.yaml
program=$(command -v pgbackrest) || skip "pgbackrest is not installed"

# Sets `orphan`, and `newest` to the backup that the cluster took after the first one of the lab.
cluster_with() { # sound | torn
    local data config stanza table
    sed "s#TOOL#pgbackrest#; s#PROGRAM#$program#" "$work/lab.yaml" >"$work/now.yaml"
    lab_up -t "$work/now.yaml"
    data=$(sed -n 's/^  data: //p' "$topology")
    config=$(sed -nE 's/^archive:.* config: ([^, ]*).*/\1/p' "$topology")
    stanza=$(sed -nE 's/^archive:.* stanza: ([^, ]*).*/\1/p' "$topology")
    sql n1 'CREATE TABLE copied AS SELECT generate_series(1, 1000)'
    sql n1 CHECKPOINT
    table=$(sql n1 "SELECT pg_relation_filepath('copied')")
    orphan=${table%/*}/999999
    on n1 cp -p "$data/$table" "$data/$orphan"
    [ "$1" = sound ] || on n1 dd if=/dev/zero of="$data/$orphan" bs=4096 seek=1 count=1 conv=notrunc status=none
    local pgbackrest=(on n1 setpriv --reuid postgres --regid postgres --init-groups --reset-env
        "$program" "--config=$config" "--stanza=$stanza")
    expect 0 "${pgbackrest[@]}" --type=full --no-expire-auto backup
    newest=$("${pgbackrest[@]}" info | sed -n 's/.*full backup: //p' | tail -n 1)
    sed 's/^  restore:.*/&\n  integrity: {}/' scenarios/restore-cluster-backup.yaml >"$work/scenario.yaml"
    "$ordeal" doctor -t "$topology" >"$work/doctor" 2>&1 || true # a lab has other warnings
}

after_case() { expect 0 "$ordeal" lab down --name "$lab"; }

case_sound() {
    cluster_with sound
    ! grep 'checksum errors' "$work/doctor" || fail "doctor found damage"
    run 0 sound
    grep -q "\"cluster_backup\":\"$newest\"" "$work/sound/journal.ndjson" || fail "$newest was not restored"
    ! report_of "$work/sound" | grep "$orphan" || fail "a sound file was named"
}

case_torn() {
    cluster_with torn
    run 1 torn
    reported "$work/torn" "^  restore +fail +pgbackrest found page checksum errors in base backup $newest"
    reported "$work/torn" '^  integrity +pass'
    reported "$work/torn" "n1 has the damaged file $orphan"
    tr -s ' \n' ' ' <"$work/doctor" | grep -q "page checksum errors in base backup $newest" ||
        fail "doctor does not name $newest: $(cat "$work/doctor")"

    # The run's own backup has that page, too.
    sed '/^  restore:/d' scenarios/disaster.yaml >"$work/scenario.yaml"
    run 3 disaster
    says 'no fault was injected: pgbackrest found page checksum errors'
}

run_cases sound torn -- "${@:2}"
