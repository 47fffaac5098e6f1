#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 150 s
# The trial of archive_command is sound or unsound only on evidence, and never for what its sandbox did.
sources=$PWD
. tests/support/loopback_cluster.sh "$@"
# shellcheck source=tests/support/archive_trial.sh
. "$sources/tests/support/archive_trial.sh"
push="$pgbackrest archive-push"

# ---- a log that does not fit into the sandbox, on one member ----
archive_with "$push %p >>$work/node/archive.log 2>&1"
really_archives
answers 'sound sound'
head -c 140M /dev/zero >>volume/db1/archive.log
really_archives
answers 'unchecked sound' "too little space for the files that it writes; \`ordeal run each-member"
: >volume/db1/archive.log

# ---- a mount that never answers, with another one inside it ----
mkdir -p hung/inner
beside_server db1 mount -t tmpfs tmpfs hung/inner
exec 9<>/dev/fuse
beside_server db1 mount -ci -t fuse -o fd=9,rootmode=40000,user_id=0,group_id=0,allow_other hung "$work/hung"
answers 'sound sound'
archive_with "$work/hung/inner/archive %p"
answers 'unchecked sound ?member-unsafe db2: * cannot be run*' 'a mounted file system does not answer'
exec 9>&-
answers 'unchecked sound ?member-unsafe db2: * cannot be run*' "cannot show the mount $work/hung/inner"

# ---- a program that the sandbox lacks, before and after the server has archived with it ----
archive_with "if [ -d /sys/kernel ] && [ -e $shared/on ]; then $push %p; else no-such-program; fi"
answers '*member-unsafe db1: * cannot be run*'
touch "$shared/on"
really_archives
answers 'unchecked sound ?member-unsafe db2: *'
[[ $(answer) != *'member-unsafe db1'* ]] || fail "db1 archives"

# ---- what hides a failure, and what only takes long ----
archive_with "$push %p && $push --compress-level=1 %p | cat"
answers 'unsound unsound'
archive_with "$push %p && $push --compress-level=1 %p"
answers 'unchecked unchecked' 'in more than one way'
archive_with "for try in 1 2 3; do $push %p && break; sleep 0; done"
answers 'unsound unsound'
archive_with "for try in 1 2 3; do $push %p && break; sleep 5; done"
answers 'unchecked unchecked' 'did not end within 10 s'

# ---- one member gives up without a network, and the other one retries ----
printf '#!/bin/sh\nexit 1\n' | install /dev/stdin volume/db1/upload
printf '#!/bin/sh\n[ -d /sys/kernel ] || sleep 60\n' | install /dev/stdin volume/db2/upload
archive_with "$work/node/upload %p"
answers 'unchecked unchecked'
