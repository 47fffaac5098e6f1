#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 80 s
# An archiver that keeps failing fails the run, and a former primary's WAL is kept.
# The soak adds the same archiver without a failover.
. tests/support/lab.sh "$1" "t-archiver-$$"
. tests/support/large.sh

case_failover() {
    run_behind 1 'exit 1' 3 "$kill_primary" 'archive: {}, recovery: {}'
    local gap kept
    says 'n1 has WAL that could not be archived'
    gap=$(report_of "$run" | grep -oP '\w{24}(?= is missing)' | sed -n 1p)
    kept=$(report_of "$run" | grep -oP 'kept in \K\S+' | sed -n 1p)
    on n1 "$pg_bin/pg_waldump" -n 1 "$kept/$gap"
}

case_no_failover() {
    run_behind 1 'exit 1' 2 '{ pause: 1s }' 'archive: {}'
    says 'is missing'
}

run_cases failover + no-failover -- "${@:2}"
