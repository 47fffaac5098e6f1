#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 150 s
# The warning of volume-erased is true, and so are its remedies. The primary is really lost here, and Ordeal saves nothing.
. tests/support/lab.sh "$1" "t-lost-wal-$$"
. tests/support/bystander.sh

lose_primary() { # ARCHIVE_MODE
    sed "s/^  settings:/&\n    archive_mode: '$1'/; s/data: 1GiB/data: 640MiB/" "$(with_small_volumes topologies/lab-archive.yaml)" \
        >"$work/mode.yaml"
    bystander_begin "$work/mode.yaml"
    [ "$(sql n2 'SHOW archive_mode')" = "$1" ] || fail "archive_mode is not $1"
    sql n1 'SELECT pg_switch_wal()' >/dev/null
    until_ok 10 has_more_commits $(($(commits) + 5))
    "$ordeal" lab power cut n1 --name "$lab"
    members='n2 n3'
    sql n2 "ALTER SYSTEM SET synchronous_standby_names = ''"
    sql n2 'SELECT pg_reload_conf(), pg_promote()' >/dev/null
    stop_application
    shop n2 'TABLE orders' >"$work/protected"
    restore_backup "$backup"
}

after_case() { expect 0 "$ordeal" lab down --name "$lab"; }

case_on() {
    lose_primary on
    [ "$(lacks "$work/restored")" -gt 0 ] || fail "the restore has passed the gap"
    back_up
    restore_backup "$backup"
    [ "$(lacks "$work/restored")" = 0 ] || fail "a new backup does not reach the present"
}

case_always() {
    command -v wal-g >/dev/null || { echo "not run: archive_mode = always needs wal-g on PATH" && return; }
    lose_primary always
    [ "$(lacks "$work/restored")" = 0 ] || fail "the standbys have not archived the WAL"
}

run_cases on always -- "${@:2}"
