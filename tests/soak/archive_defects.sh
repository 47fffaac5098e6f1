#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Defects of an archive, planted into runs on a living cluster with the archiver that the host has: each must fail the run, and be
# named. tests/calibration/test_calibration_archive.c has those that need no run.
#
# usage: tests/soak/archive_defects.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-defects-$$"
. tests/support/archive.sh
sed 's#TOOL#auto#; s#, program: PROGRAM##' "$work/lab.yaml" >"$work/now.yaml"

object() { find "$labs/$lab/archive" -type f -name "$1*" ! -name '*.backup*' ! -name '*tmp*' | grep .; } # NAME
current_segment() { sql n1 'SELECT pg_walfile_name(pg_current_wal_insert_lsn())'; }
in_method() { grep -q '"phase":"method"' "$work/$case_name/journal.ndjson"; }

# on a new lab, since what is planted stays
begin() { # STEP...
    lab_up -t "$work/now.yaml"
    sed 's/^archive: {/& restore-within: 30s,/' "$labs/$lab/topology.yaml" >"$work/topology.yaml"
    scenario "$@"
    sed -i 's/^checks: {/& space: { room: 48MiB },/' "$work/scenario.yaml"
    run 1 "$case_name" "$work/topology.yaml" &
    running=$!
    until_ok 60 in_method
}

found() { # CHECK PATTERN
    wait "$running"
    local said
    said=$(report_of "$work/$case_name" | grep -E "^  $1 +fail" | grep -oE "$2") ||
        { cat "$work/$case_name/report.txt"; fail "$case_name: $1 does not say: $2"; }
    printf 'table: %-30s %s: %s\n' "${case_name//-/ }" "$1" "$(head -n 1 <<<"$said")"
    expect 0 "$ordeal" lab down --name "$lab"
}

case_backup_without_its_wal() {
    begin "pause: 1s"
    object 00000001000 | xargs rm
    found restore 'exited during recovery: .*'
}

# Ordeal's reader is root, and finds nothing wrong. pgBackRest says that it failed, WAL-G ends as if there were no more.
case_restore_command_that_fails() {
    begin "pause: 6s"
    local name
    name=$(current_segment)
    until_ok 10 object "$name"
    chmod 0 "$(object "$name")"
    found restore 'ended early without an error.*|exited during recovery: .*'
}

# Without the history of the new timeline a restore stays on the old one.
case_wrong_timeline_chosen() {
    begin "$kill"
    until_ok 90 grep -q '"event":"recovered"' "$work/$case_name/journal.ndjson"
    until_ok 10 object 00000002.history
    rm "$(object 00000002.history)"
    found restore 'ended early without an error.* on timeline 1; the primary had archived up to .* on timeline 2'
}

case_wal_that_fills_its_volume() {
    begin "name: command, fault: archive.command, target: { role: primary }, with: { kind: fail }, for: 16s" \
        "fault: disk.fill, target: { role: primary }, with: { leave: 128MiB }, at: command, for: 14s" \
        "fault: postgres.wal, target: { role: client }, with: { rate: 16MiB/s }, at: command + 1s, for: 12s"
    found space 'only .* WAL segments were waiting to be archived'
}

run_cases backup-without-its-wal restore-command-that-fails wrong-timeline-chosen wal-that-fills-its-volume -- "${@:2}"
