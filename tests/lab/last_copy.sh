#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 300 s
# limit: 1800 s
# Whatever happens to the archive or to the orchestrator, `disaster` leaves every table on every member, if need be after the
# command that `ordeal recover` prints. The archiver is WAL-G. Each case begins with the cluster that the one before has left.
#
# usage: tests/lab/last_copy.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-last-copy-$$"
. tests/support/archive.sh
. tests/support/wal_g.sh
topology=$labs/$lab/topology.yaml
members='n1 n2 n3'

digest() { sql "$1" 'SELECT count(*), sum(hashtext(t::text)) FROM (TABLE orders UNION ALL TABLE customers) t'; }
has_data() { [ "$(digest "$1")" = "$wanted" ]; }
all_have_data() { for node in $members; do until_ok 10 has_data "$node"; done; }

begin_disaster() { # NAME EVENT: returns when its journal has that
    "$ordeal" run "$work/scenario.yaml" -t "$topology" -o "$work/$1" >"$work/$1.out" 2>&1 &
    runner=$!
    until_ok 180 grep -q "$2" "$work/$1/journal.ndjson"
}

ends_with_kept_member() { # NAME PATTERN
    expect 5 wait "$runner"
    cp "$work/$1.out" "$work/out"
    says "$2.* n. holds the last copy of the data"
    for node in $members; do
        ! sql "$node" 'SELECT 1' 2>/dev/null || fail "$1: the server of $node still runs"
    done
}

follow_advice() { # ARGUMENT... of `ordeal recover`
    local -a words
    expect 5 "$ordeal" recover "$@" -t "$topology"
    # shellcheck disable=SC2016
    read -ra words < <(unwrapped "$work/out" | sed -n 's/.*holds the last copy.* run `ordeal \([^`]*\)`.*/\1/p')
    "$ordeal" "${words[@]}" >"$work/out" 2>"$work/err" || true
    says 'is the primary, and the other members follow it'
    all_have_data
}

# A delta of the damaged backup would lack the table, too.
case_missing_part() {
    local file part backup
    file=$(sql n1 "SELECT pg_relation_filepath('orders')")
    on n1 runuser -u postgres -- "$walg" --config "$config" backup-push --full "$(sql n1 'SHOW data_directory')" 2>"$work/push"
    backup=$files/basebackups_005/$(sed -n 's/.*Wrote backup with name \([^ ]*\).*/\1/p' "$work/push")
    part=$(on c1 cat "$backup/files_metadata.json" | grep -oP "part_[^\"]*(?=\": *\[[^]]*\"/$file\")")
    expect 0 "$ordeal" run restore-cluster-backup -t "$topology" -o "$work/whole"
    on c1 rm "$backup/tar_partitions/$part"
    expect 1 "$ordeal" run restore-cluster-backup -t "$topology" -o "$work/damaged"
    says 'orders'
    says "${backup##*/}"
    run 0 missing-part
    says 'the restored primary is complete; erasing n[23]'
    all_have_data
}

case_archive_on_standby() {
    on n2 mkdir -p /var/lib/postgresql/backups/wal_005
    run 2 on-standby
    says 'volume data holds an archive: /var/lib/postgresql/backups/wal_005'
    ! grep -E '"(fault.inject|copy.kept)"' "$work/on-standby/journal.ndjson" || fail "a member was stopped or erased"
    on n2 rm -r /var/lib/postgresql/backups
}

case_destroyed() {
    begin_disaster destroyed '"passed": *true'
    on c1 find "$files" -type f -delete
    ends_with_kept_member destroyed 'the restore failed'
    follow_advice "$work/destroyed"
    expect 0 "$ordeal" recover -t "$topology"
}

# The restored server comes up, and adds a timeline to the archive.
case_wal_gap() {
    local primary segment
    for node in $members; do [ "$(sql "$node" 'SELECT pg_is_in_recovery()')" = t ] || primary=$node; done
    begin_disaster gap '"passed": *true'
    sql "$primary" "INSERT INTO orders VALUES (0, 'after the trial')"
    wanted=$(digest "$primary")
    segment=$(sql "$primary" 'SELECT pg_walfile_name(pg_switch_wal())')
    until_ok 10 on c1 rm "$files/wal_005/$segment.lz4"
    ends_with_kept_member gap 'although later WAL had been archived'
    expect 4 "$ordeal" recover --start-from "$primary" -t "$topology"
    says 'the kept member is'
    follow_advice
    expect 0 "$ordeal" recover "$work/gap"
}

case_killed() {
    begin_disaster killed '"ha.restore"'
    kill -KILL "$runner"
    expect 137 wait "$runner"
    until_ok 30 sh -c "'$ordeal' recover -t '$topology' | grep 'holds the last copy'"
    follow_advice "$work/killed"
    expect 0 "$ordeal" recover -t "$topology"
}

# The primary has the last copy, so another member restores.
case_one_by_one() {
    sed 's/role: database, mode: all }/role: standby, mode: all }\n  - { name: last, fault: node.erase, target: { role: primary } }/' \
        "$work/scenario.yaml" >"$work/one-by-one.yaml"
    expect 0 "$ordeal" run "$work/one-by-one.yaml" -t "$topology" -o "$work/one-by-one"
    says 'the restored primary is complete'
    all_have_data
}

case_again() {
    expect 4 "$ordeal" recover --start-from n1 -t "$topology"
    says 'no member is kept'
    run 0 again
    all_have_data
}

sed 's/for: 20s/for: 4s/; s|300/s|50/s|; /^  restore:/d' scenarios/disaster.yaml >"$work/scenario.yaml"
sed "s#TOOL#wal-g#; s#PROGRAM#$walg#; s#\[client\], volumes: { system: 320MiB#[client], volumes: { system: 1GiB#" "$work/lab.yaml" >"$work/now.yaml"
lab_up -t "$work/now.yaml"
files=$(sed -nE 's/^archive:.* files: ([^, ]*).*/\1/p' "$topology")
on n1 cat "$config" >"$work/base.yaml"
configure "$members c1" 'WALG_DELTA_MAX_STEPS: 5' 'WALG_TAR_SIZE_THRESHOLD: 4000000'
for table in customers orders; do
    sql n1 "CREATE TABLE $table AS SELECT g AS id, repeat(md5(g::text), 4) AS note FROM generate_series(1, 30000) g"
done
sql n1 'VACUUM FREEZE'
wanted=$(digest n1)
cases=("${@:2}")
[ $# -gt 1 ] || cases=(missing_part archive_on_standby destroyed wal_gap killed one_by_one again)
for name in "${cases[@]}"; do
    "case_$name"
    echo "passed: $name"
done
