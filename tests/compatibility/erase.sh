#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 150 s
# Release 1.4 keeps a copy, and leaves a volume without a file system. After the upgrade, the volume is mounted again, and the
# copy can be started and discarded.
. tests/support/lab.sh "$1" "t-erase-$$"
. tests/support/releases.sh
. tests/support/archive.sh
. tests/support/kept_copy.sh

build_release d7835ebb
current=$ordeal
lab_programs=$work/programs
install -d -m 755 "$lab_programs"
install "$released"{,d,-*} "$lab_programs"
ordeal=$lab_programs/ordeal

lab_with_tables pgbackrest "$(command -v pgbackrest)"
run 0 disaster
has_copies 1
erased=$(for node in $members; do [[ $node == @("$(primary)"|"$(holders)") ]] || echo "$node"; done)
on "$erased" mount --bind /bin/false "$(command -v mkfs.xfs)"
expect 5 "$ordeal" inject node.erase --target "$erased" -t "$topology"
! on "$erased" mountpoint -q /var/lib/postgresql || fail "the erase has finished"

ordeal=$current
upgrade_lab_agents
on "$erased" umount "$(command -v mkfs.xfs)"
until_ok 30 on "$erased" mountpoint -q /var/lib/postgresql
[ "$(on "$erased" stat -c %U /var/lib/postgresql)" = postgres ] || fail "the volume has another owner"

start_from_copy "$work/disaster"
discard_copy
has_copies 0
