#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# takes: 70 s
# `disaster` destroys only what the cluster can rebuild: other files on the volumes are back afterward, one member keeps a copy,
# and a run that would have no place for its copy is refused. The archiver is pgBackRest.
#
# usage: tests/lab/kept_copy.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-kept-$$"
. tests/support/archive.sh
. tests/support/kept_copy.sh
. tests/support/other_files.sh

refused() { # NAME PATTERN
    run 4 "$1" "$topology"
    says "could not keep a copy of the data: .*$2"
    ! grep -E '"(fault.inject|copy.kept|backup)"' "$work/$1/journal.ndjson" || fail "$1 has changed something"
}

keeps_one_copy() {
    # shellcheck disable=SC2086
    plant_files $members
    run 0 "first-$case_name" "$topology"
    # shellcheck disable=SC2086
    files_are_back $members
    all_have_data
    has_copies 1
    refused "again-$case_name" "$data.ordeal-kept \([0-9]+ MiB"
    has_copies 1
}

case_three_members() {
    lab_with_tables pgbackrest "$(command -v pgbackrest)"
    keeps_one_copy
    discard_copy
    has_copies 0
    fill_volumes
    refused no-room 'a copy of [0-9]+ MiB would leave less than 20% free'
}

case_one_member() {
    lab_with_tables pgbackrest "$(command -v pgbackrest)"
    sql n1 "ALTER SYSTEM SET synchronous_standby_names = ''"
    for node in n2 n3; do on "$node" runuser -u postgres -- "$pg_bin/pg_ctl" -D "$data" -s stop; done
    until_ok 10 sql n1 'SELECT pg_reload_conf(), count(pg_drop_replication_slot(slot_name)) FROM pg_replication_slots'
    sed '/name: n[23],/,+1d; s/n1, n2, n3/n1/; s/durability: quorum/durability: local/' "$topology" >"$work/one.yaml"
    sed -i '/^  replication:/d; /replication.as-promised/d' "$work/scenario.yaml"
    members=n1 topology=$work/one.yaml
    keeps_one_copy
    sql n1 'DROP TABLE orders'
    start_from_copy "$work/first-$case_name"
    discard_copy
    fill_volumes
    refused no-room-alone 'would leave less than 20% free'
}

after_case() { expect 0 "$ordeal" lab down --name "$lab"; }
run_cases three-members + one-member -- "${@:2}"
