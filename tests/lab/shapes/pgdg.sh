#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 180 s
# limit: 3600 s
# A new user of PGDG's packages does only what init, deploy and doctor print. Then two scenarios
# of smoke pass at the first attempt. The run has a former primary's own log, although pg_rewind has
# overwritten that file.
. tests/support/staging.sh "$1"
. tests/support/shapes.sh

has_own_log() { # RUN: with one failover
    local promotion former own
    promotion=$(grep -h 'selected new timeline ID' "$1"/logs/*-postgresql.log) || fail "no log has the promotion"
    former=$(grep -l 'pg_rewind exit code=0' "$1"/logs/*) || fail "no member was rewound"
    former=$(basename "${former%-*}")
    own=$1/logs/$former-postgresql.log
    ! grep 'selected new timeline ID' "$own" || fail "the log of $former has its successor's lines"
    staging on "$former" grep -rqF "$promotion" "/var/lib/pgsql/$pg_version/data/log" ||
        fail "pg_rewind has not copied the successor's log"
    grep -Pzq '(?s)received \w+ shutdown request.*started streaming WAL' "$own" ||
        fail "the log of $former lacks its demotion or its return"
}

deploy_shape pgdg
unwrap
says '^Missing for some scenarios: amcheck$'
says '^warning \[amcheck\] on pg-01, pg-02, pg-03: '
[ "$(printed_commands amcheck)" = "dnf install -y postgresql$pg_version-contrib" ] || fail "doctor names another package"
for host in pg-0{1,2,3}; do staging contrib "$host"; done
nothing_is_missing

# Each rewind replaces the whole file, so the proof of one needs a run that no other follows.
part_of_smoke_passes 'baseline, primary-partition'
has_own_log "$root/runner/smoke/02-primary-partition"
