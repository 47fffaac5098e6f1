#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 150 s
# Release 1.4 keeps a copy, and leaves a volume without a file system. After the upgrade, the volume is mounted again, and the
# copy can be started and discarded.
. tests/support/lab.sh "$1" "t-erase-$$"
. tests/support/releases.sh
. tests/support/archive.sh
. tests/support/kept_copy.sh

build_release d7835ebb
programs=$(mktemp -d /var/tmp/ordeal-erase.XXXXXX)
trap 'status=$?; last_words $status; "$ordeal" lab down --name "$lab" >/dev/null 2>&1; rm -rf "$work" "$programs"; exit $status' EXIT
chmod 755 "$programs"
use_programs() { cp --remove-destination "$1"/ordeal{,d,-*} "$programs"; }
use_programs "$release_tree/build"
ordeal=$programs/ordeal

lab_with_tables pgbackrest "$(command -v pgbackrest)"
run 0 disaster
has_copies 1
erased=$(for node in $members; do [[ $node == @("$(primary)"|"$(holders)") ]] || echo "$node"; done)
on "$erased" mount --bind /bin/false "$(command -v mkfs.xfs)"
expect 5 "$ordeal" inject node.erase --target "$erased" -t "$topology"
! on "$erased" mountpoint -q /var/lib/postgresql || fail "the erase has finished"

use_programs "$1"
for node in c1 $members; do
    expect 0 "$ordeal" lab power off "$node" --name "$lab"
    expect 0 "$ordeal" lab power on "$node" --name "$lab"
done
until_ok 30 on "$erased" mountpoint -q /var/lib/postgresql
[ "$(on "$erased" stat -c %U /var/lib/postgresql)" = postgres ] || fail "the volume has another owner"

start_from_copy "$work/disaster"
discard_copy
has_copies 0
