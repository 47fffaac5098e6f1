#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 480 s
# limit: 1800 s
# Whatever happens to the archive or to the orchestrator, `disaster` leaves every table on every member, if need be after the
# command that `ordeal recover` prints. The archiver is WAL-G. Each case begins with the cluster that the one before has left.
#
# usage: tests/lab/last_copy.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-last-copy-$$"
. tests/support/archive.sh
. tests/support/wal_g.sh
. tests/support/kept_copy.sh

ends_with_kept_member() { # NAME PATTERN
    expect 5 wait "$runner"
    cp "$work/$1.out" "$work/out"
    says "$2.* n. holds the last copy of the data"
    for node in $members; do
        ! sql "$node" 'SELECT 1' 2>/dev/null || fail "$1: the server of $node still runs"
    done
}

follow_advice() { # ARGUMENT... of `ordeal recover`
    expect 5 "$ordeal" recover "$@" -t "$topology"
    follow_printed_advice
    all_have_data
}

# A delta of the damaged backup would lack the table, too.
case_missing_part() {
    local backup
    on n1 runuser -u postgres -- /run/ordeal/archiver/wal-g --config "$config" backup-push --full "$data" 2>"$work/push" ||
        fail "no backup: $(<"$work/push")"
    backup=$files/basebackups_005/$(sed -n 's/.*Wrote backup with name \([^ ]*\).*/\1/p' "$work/push")
    expect 0 "$ordeal" run restore-cluster-backup -t "$topology" -o "$work/whole"
    remove_part_of_orders "$backup" "$(sql n1 "SELECT pg_relation_filepath('orders')")"
    expect 1 "$ordeal" run restore-cluster-backup -t "$topology" -o "$work/damaged"
    says 'orders'
    says "${backup##*/}"

    # Within one profile, that finding stops the erase.
    printf '%s\n' 'schema: ordeal/profile-1' 'title: Two runs' "scenarios: [restore-cluster-backup, $work/scenario.yaml]" >"$work/profile.yaml"
    expect 1 "$ordeal" run "$work/profile.yaml" -t "$topology" -o "$work/profile"
    says 'would erase a volume, but the check restore failed in restore-cluster-backup'
    has_copies 0

    run 0 missing-part
    has_copies 1
    all_have_data
    discard_copy
}

# WAL-G backs the page up as it is. Only the standbys still have its rows.
case_damaged_page() {
    local node file
    node=$(primary)
    file=$data/$(sql "$node" "SELECT pg_relation_filepath('orders')")
    on "$node" cp "$file" /var/lib/ordeal/intact
    damage_page "$node"
    run 2 damaged-page
    says "$node has a damaged page: base/[0-9]+/${file##*/} block 3 has a wrong checksum"
    ! grep -E '"(fault.inject|copy.kept)"' "$work/damaged-page/journal.ndjson" || fail "a member was stopped or erased"
    on "$node" dd if=/var/lib/ordeal/intact of="$file" conv=notrunc status=none
    all_have_data
}

# No setting of that standby shows that the primary archives to its volume.
case_archive_on_standby() {
    local node segment
    node=$(for node in $members; do [ "$node" = "$(primary)" ] || echo "$node"; done | tail -n 1)
    sql "$(primary)" 'CREATE TABLE written (); DROP TABLE written'
    segment=$(sql "$(primary)" 'SELECT pg_walfile_name(pg_switch_wal())')
    until_ok 10 on c1 test -s "$files/wal_005/$segment.lz4"
    on "$node" install -D "$files/wal_005/$segment.lz4" -t /var/lib/postgresql/backups/wal_005
    expect 4 "$ordeal" inject node.erase --target "$node" -t "$topology"
    says "volume data holds an archive that is in use: /var/lib/postgresql/backups/wal_005/$segment"
    on "$node" rm -r /var/lib/postgresql/backups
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
    primary=$(primary)
    begin_disaster gap '"passed": *true'
    sql "$primary" "INSERT INTO orders VALUES (0, 'after the trial')"
    wanted=$(digest "$primary")
    segment=$(sql "$primary" 'SELECT pg_walfile_name(pg_switch_wal())')
    until_ok 10 on c1 rm "$files/wal_005/$segment.lz4"
    ends_with_kept_member gap 'although later WAL had been archived'
    expect 4 "$ordeal" recover --start-from "$primary" -t "$topology"
    says 'the kept member is'
    on c1 chmod 0 "$files/wal_005"
    expect 5 "$ordeal" recover -t "$topology"
    ! (follow_printed_advice) >/dev/null || fail "it has started although the archive cannot be read"
    says 'whether it has timeline'
    on c1 chmod 755 "$files/wal_005"
    follow_advice
    expect 0 "$ordeal" recover "$work/gap"
}

case_killed() {
    begin_disaster killed '"ha.restore"'
    kill -KILL "$runner"
    expect 137 wait "$runner"
    until_ok 30 sh -c "'$ordeal' recover -t '$topology' | grep -e --start-from"
    follow_advice "$work/killed"
    expect 0 "$ordeal" recover -t "$topology"
}

# An operator starts the kept member by hand. Much later, no server runs.
case_stale_mark() {
    local kept
    begin_disaster stale '"passed": *true'
    on c1 find "$files" -type f -delete
    ends_with_kept_member stale 'the restore failed'
    kept=$(unwrapped "$work/out" | grep -oP 'n.(?= holds the last copy)' | head -n 1)
    start_postgres "$kept"
    on "$kept" runuser -u postgres -- "$pg_bin/pg_ctl" -D "$data" -s stop
    expect 5 "$ordeal" recover -t "$topology"
    ! grep -e --start-from "$work/out" || fail "the mark outlasted a start"
    expect 4 "$ordeal" recover --start-from "$kept" -t "$topology"
    on "$kept" touch "$data/ordeal-last-copy" # as if it had not run
    follow_advice "$work/stale"
    expect 0 "$ordeal" recover -t "$topology"
}

# The primary has the last copy, so another member restores.
case_one_by_one() {
    discard_copy
    sed 's/role: database, mode: all }/role: standby, mode: all }\n  - { name: last, fault: node.erase, target: { role: primary } }/' \
        "$work/scenario.yaml" >"$work/one-by-one.yaml"
    expect 0 "$ordeal" run "$work/one-by-one.yaml" -t "$topology" -o "$work/one-by-one"
    has_copies 1
    all_have_data
}

# The kept copy is all that has the rows which were committed after the last archived segment.
case_second_disaster() {
    local holder
    discard_copy
    run 0 first
    holder=$(holders)
    says "on $holder, a copy of the data from before an erase is in $data.ordeal-kept \([0-9]+ MiB, [0-9]+ s old"
    grep -q "\"path\": *\"$data.ordeal-kept\"" "$work/first/result.json" || fail "result.json lacks the copy"
    on "$holder" find "$data.ordeal-kept" -type f -exec cksum {} + | sort >"$work/copy"
    run 4 second
    says "$holder.* a copy of the data from before an erase is in "
    says "ordeal recover --discard-copy -t $topology"
    sed "s/role: database, mode: all/node: $holder/; /^  archive:/d; /failover-time/d" "$work/scenario.yaml" >"$work/holder.yaml"
    expect 0 "$ordeal" run "$work/holder.yaml" -t "$topology" -o "$work/holder"
    on "$holder" find "$data.ordeal-kept" -type f -exec cksum {} + | sort | cmp - "$work/copy"
    all_have_data
}

# Needs the copy of the case before.
case_only_when_told() {
    local holder
    holder=$(holders)
    expect 0 "$ordeal" doctor -t "$topology"
    says "kept-copy. on $holder: a copy of the data from before an erase"
    says "$data.ordeal-kept \([0-9]+ MiB, [0-9]+ [a-z]+ old"
    expect 0 "$ordeal" recover -t "$topology"
    ! grep -e --start-from "$work/out" || fail "recover advises to start from the copy"
    expect 4 "$ordeal" recover --start-from "$holder" -t "$topology"
    says 'lacks all that was committed since'

    sql "$(primary)" 'DROP TABLE orders'
    start_from_copy "$work/first"
    expect 0 "$ordeal" recover --discard-copy -t "$topology"
    says "discarded $data.ordeal-kept"
    has_copies 0
    expect 4 "$ordeal" recover --start-from "$holder" --risk-all-data -t "$topology"
    says 'no member is kept'
}

# The former primary has the only intact copy of a page.
case_damaged_source() {
    local old node
    old=$(primary)
    for node in $members; do [ "$node" = "$old" ] || damage_page "$node"; done
    scenario 'pause: 1s'
    sed 's/^checks:.*/checks: { integrity: {} }/' "$work/scenario.yaml" >"$work/look.yaml"
    scenario "$kill"
    sed 's/^checks:.*/checks: { durability: {} }/' "$work/scenario.yaml" >"$work/kill.yaml"
    printf '%s\n' 'schema: ordeal/profile-1' 'title: Two runs' "scenarios: [$work/look.yaml, $work/kill.yaml]" >"$work/profile.yaml"
    expect 5 "$ordeal" run "$work/profile.yaml" -t "$topology" -o "$work/source"
    reported "$work/source/02-kill" "Ordeal does not rewind or rebuild $old, because n. has a damaged page"
    start_postgres "$old"
    has_data "$old" || fail "$old was overwritten"
}

wal_g_lab_with_tables
run_cases missing-part damaged-page archive-on-standby destroyed wal-gap killed stale-mark one-by-one second-disaster \
    only-when-told damaged-source -- "${@:2}"
