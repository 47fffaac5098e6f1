#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 480 s
# alone: it compares measured times
# limit: 1800 s
# A defect that lies dormant on one member is named with that member, and no run or certificate passes over it.
# Each case plants its defect in the same healthy cluster, and removes it again.
#
# usage: tests/lab/doctor/members.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-members-$$"
. tests/support/certificate.sh
. tests/support/archive.sh
. tests/support/wal_g.sh
. tests/support/members.sh

restart_with() { # NODE VARIABLE...
    on "$1" runuser -u postgres -- "$bin/pg_ctl" -D "$data" -s stop -m fast
    on "$1" setpriv --reuid postgres --regid postgres --init-groups --reset-env env "${@:2}" \
        "$bin/pg_ctl" -D "$data" -s -w -l /dev/null start >/dev/null
    until_ok 20 all_have "$(primary)" 2
}

case_replication_login() { # F2
    local node
    node=$(a_standby)
    put_rule "$node" 'host replication all 10.77.0.0/24 reject'
    put_rule "$node" "hostssl replication all $(sed -n "s/.*name: $node, address: \([0-9.]*\).*/\1/p" "$topology")/32 scram-sha-256"
    finds "error member-replication $node: n., n. cannot log in to it for replication .*pg_hba.conf"
    each_member 1 no-replication
    was_never_primary "$node" no-replication
    drop_rules "$node"
}

# The same on both standbys, and a failover that Ordeal does not choose.
case_promoted_without_replication() {
    local node first
    first=$(primary)
    for node in $members; do
        [ "$node" != "$first" ] || continue
        put_rule "$node" 'host replication all 10.77.0.0/24 reject'
        put_rule "$node" "hostssl replication all $(sed -n "s/.*name: $node, address: \([0-9.]*\).*/\1/p" "$topology")/32 scram-sha-256"
    done
    sed 's/timeout: recovery-limit/timeout: 10s/; s/^ha:.*//' scenarios/switchover.yaml >"$work/short.yaml"
    sed 's/failover: 30s/failover: 5s/' "$topology" >"$work/short-topology.yaml"
    "$ordeal" run "$work/short.yaml" -t "$work/short-topology.yaml" -o "$work/promoted" >"$work/out" 2>"$work/err" && fail "it passed"
    says "let pg_hba.conf on $(primary) accept it"
    ! report_of "$work/promoted" | grep -E 'durability +FAIL|wal_retrieve_retry_interval' || fail "the wrong thing is blamed"
}

case_missing_library() { # F3, on each member in turn
    local node library
    library=$("$bin/pg_config" --pkglibdir)/pg_trgm.so
    for node in $members; do
        on "$node" mount --bind /dev/null "$library"
        finds "error member-incomplete $node: library .libdir/pg_trgm is not loadable for tables of database app"
        [ "$(wc -l <"$work/out")" = 1 ] || fail "other findings: $(cat "$work/out")"
        on "$node" umount "$library"
    done
}

case_other_collation() { # F4
    local node
    node=$(a_standby)
    echo "void ucol_getVersion_$(ldd "$bin/postgres" | grep -oP 'libicui18n.so.\K\d+' | head -n 1)(void *c, char *v) { v[0] = 99; v[1] = v[2] = v[3] = 0; }" |
        cc -shared -fPIC -x c - -o "$work/icu.so"
    on "$node" install -m 755 /dev/stdin /var/lib/postgresql/icu.so <"$work/icu.so"
    restart_with "$node" LD_PRELOAD=/var/lib/postgresql/icu.so
    finds "error member-unsafe $node: collation .*en-US is version 99.0 .the indexes were built with"
    each_member 1 other-collation
    says "members: $node: collation"
    was_never_primary "$node" other-collation
    restart_with "$node" LANG=C
}

case_discards_wal() { # F6, on each member in turn
    local node
    for node in $members; do
        set_on "$node" "archive_command = '/bin/true'"
        finds "error member-unsafe $node: the archiver's program is none .archive_command is '/bin/true'"
        [ "$(wc -l <"$work/out")" = 1 ] || fail "other findings: $(cat "$work/out")"
        reset_on "$node" archive_command
    done
}

# Only its turn as the primary shows what a script does.
case_script_discards_wal() {
    local node
    node=$(a_standby)
    set_on "$node" "archive_command = 'test -f %p'"
    finds "warning member-difference $node: archive_command, which may hold a secret, is not the same"
    each_member 1 script
    says "members: with $node as the primary, [0-9A-F]{24} counts as archived, but the cluster's archive lacks it; correct archive_command"
    grep -qE "has archived [0-9A-F]{24} for $node" "$work/script/journal.ndjson" || fail "no member has filled in"
    ! grep -E 'may have a WAL gap|has not archived' "$work/script/journal.ndjson" || fail "a gap is left"
    reset_on "$node" archive_command
}

case_application_stays_down() { # F7
    local node
    for node in $members; do [ "$node" = "$(primary)" ] || put_rule "$node" 'host all app all reject'; done
    expect 1 "$ordeal" run primary-kill -t "$topology" -o "$work/stays-down"
    says "recovery: with $(primary) as the primary, load app still did not work after 30 s: .*pg_hba.conf rejects"
    for node in $members; do drop_rules "$node"; done
    expect 0 "$ordeal" run primary-kill -t "$topology" -o "$work/comes-back"
}

case_application_is_superuser() { # F8
    sql "$(primary)" 'ALTER ROLE app SUPERUSER'
    finds 'warning application-reserved .* the role app of load app can take the reserved connection slots'
    expect 0 "$ordeal" run switchover -t "$topology" -o "$work/superuser"
    reported "$work/superuser" 'the role app of load app can take the reserved'
    sql "$(primary)" 'ALTER ROLE app NOSUPERUSER'
}

# No rule knows any of these.
case_other_defects() {
    local node
    node=$(a_standby)
    set_on "$node" "search_path = 'legacy'"
    finds "warning member-difference $node: search_path is legacy, but not set"
    set_on "$node" "TimeZone = 'Asia/Tokyo'"
    finds "warning member-difference $node: timezone is Asia/Tokyo"
    set_on "$node" "idle_in_transaction_session_timeout = '1h'"
    finds "warning member-difference $node: idle_in_transaction_session_timeout is .*, but not set"
    set_on "$node" "shared_preload_libraries = 'no_such_module'"
    finds "warning member-difference $node: shared_preload_libraries after a restart is no_such_module"
    for setting in search_path TimeZone idle_in_transaction_session_timeout shared_preload_libraries; do reset_on "$node" "$setting"; done
    finds_nothing # although PostgreSQL still reports shared_preload_libraries as pending
    on "$node" chmod 0 "$config"
    finds "error member-unsafe $node: what the archiver sees is unreadable"
    on "$node" chmod 600 "$config"
}

case_many_databases() {
    local began without with
    began=${EPOCHREALTIME/./} && doctor && without=$((${EPOCHREALTIME/./} - began))
    seq -f 'CREATE DATABASE d%g TEMPLATE app STRATEGY file_copy;' 100 |
        on "$(primary)" psql -Xq -v ON_ERROR_STOP=1 -U ordeal_admin -d postgres
    until_ok 120 all_have "$(primary)" 2
    sync
    doctor # the first session in a database builds its relation cache
    began=${EPOCHREALTIME/./} && doctor && with=$((${EPOCHREALTIME/./} - began))
    echo "table: doctor: $((without / 1000)) ms, and $((with / 1000)) ms with 100 more databases"
    [ $((with - without)) -le 2000000 ] || fail "more than 2 s longer"
    finds_nothing
}

sed "s#TOOL#wal-g#; s#PROGRAM#$walg#; s#data: 1GiB#data: 2GiB#" "$work/lab.yaml" >"$work/now.yaml"
lab_up -t "$work/now.yaml"
add_application
run_cases healthy:90 application-login replication-login missing-library other-prefix discards-wal \
    application-stays-down application-is-superuser other-defects many-databases other-collation script-discards-wal \
    promoted-without-replication -- "${@:2}"
