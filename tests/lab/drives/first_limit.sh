#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 150 s
# A forecast takes the first limit, and no run makes pgBackRest drop WAL.
#
# usage: tests/lab/drives/first_limit.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-limit-$$"
. tests/support/drives.sh
after_case() { :; }

archive_lab 's/tool: auto/tool: pgbackrest/; s/^  settings:/&\n    archive_timeout: 0/'
settings=$(sed -n 's/^archive:.*config: \([^ ,]*\).*/\1/p' "$topology")
set_option() { on "$1" sed -i "/^${2%%=*}=/d; s#^\[global\]#&\n$2#" "$settings"; } # NODE NAME=VALUE
full_after() {
    "$ordeal" doctor -t "$topology" --json >"$work/doctor.json" || true
    figure "$work/doctor.json" "int(j['wal_times']['volume_full']['seconds'])"
}

case_host_options() {
    local node
    for node in $members; do
        set_option "$node" archive-async=y
        set_option "$node" "process-max=${node#n}"
        set_option "$node" "spool-path=/tmp/spool-$node"
    done
    doctor 0 --json
    [ "$(figure "$work/out" "[f for f in j['findings'] + j['not_checked'] if f['id'].startswith(('member-', 'archive-status'))]")" = '[]' ] ||
        fail "a healthy cluster has findings: $(<"$work/out")"
    on n3 cp -p "$settings" "$settings.right"
    set_option n3 repo1-path=/tmp
    doctor 4
    says 'what the archiver sees is empty'
    on n3 cp "$settings.right" "$settings"
    for node in $members; do set_option "$node" archive-async=n; done
}

case_idle_slot() {
    local before after
    echo 'load: { wal-rate: 1MiB/s, table-size: 32MiB }' >>"$topology"
    sql n1 "SELECT pg_create_physical_replication_slot('idle', true)" >/dev/null
    before=$(full_after)
    for _ in 1 2 3 4 5 6 7 8; do sql n1 "SELECT pg_logical_emit_message(true, 'test', ''), pg_switch_wal()" >/dev/null; done
    until_ok 30 eval '[ "$(waiting n1)" = 0 ]'
    after=$(full_after)
    within 15 "seconds that the slot costs" 120 $((before - after))
    sql n1 "SELECT pg_drop_replication_slot('idle')" >/dev/null
}

case_queue_max() {
    local node
    for node in $members; do set_option "$node" archive-push-queue-max=96MiB; done
    sed -i '/^load:/d' "$topology"
    run 3 archive-outage
    says 'over half of archive-push-queue-max .96 MiB.'
    until_ok 90 eval '[ "$(waiting n1)" = 0 ]'
    ! on n1 grep -rq 'dropped WAL file' /var/lib/postgresql --include='*.log' || fail "WAL was dropped"
    state_load 1MiB/s
    [ "$(full_after)" = 96 ] || fail "the limit is not the forecast: $(full_after) s"
    sed -i 's/^promise: {/& archive-outage: 2m,/' "$topology"
    doctor 4
    says 'promise.archive-outage is 2m, but the archiver drops WAL 96 s after'
}

run_cases host-options idle-slot queue-max -- "${@:2}"
