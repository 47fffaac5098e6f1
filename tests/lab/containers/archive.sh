#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 150 s
# limit: 900 s
# The archiver runs in the containers, and init and doctor say what the restoring node lacks.
. tests/support/containers.sh "$1" spilo

deploy_with_archive
members_agree site doctor
expect 0 site inject archive.backup --target pg-01 --for 5s
says 'the base backup was killed'

# Settings that name another archive must not hide a second writer of the real one.
staging on app-01 sh -ec "printf s3://spilo/other >$settings/WALG_S3_PREFIX; rm $pg_bin/postgres"
touch "$root/s3/spilo/wal/wal_005/000000010000000900000001.lz4"
! site doctor >"$work/out" || fail "doctor accepts another cluster's archive"
unwrap
says 'another cluster has written to the archive'
says 'pg-01 lists the base backup base_[0-9A-F]+, but app-01 does not'
says "\[restore-programs\] on app-01: .*$pg_bin/postgres"

staging on app-01 rm -r "$settings"
expect 0 user init deploy@pg-01 --client app-01 -o unprepared
unwrap
says "app-01, which lacks $pg_bin/postgres, $settings;"
