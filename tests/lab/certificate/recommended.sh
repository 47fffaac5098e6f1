#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 600 s
# limit: 1800 s
# The lab recommended needs its settings: without one of them, the scenario for it fails for that reason.
# tests/soak/full.sh has the lab as it is.
#
# usage: tests/lab/certificate/recommended.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-recommended-$$"
. tests/support/certificate.sh
command -v wal-g >/dev/null || skip "WAL-G is not installed: docs/wal-g.md"

fails_with() { # SED_SCRIPT SCENARIO
    sed "$1" topologies/lab-recommended.yaml >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
    profile "$2"
    certify 1 --profile "$work/profile.yaml"
    sed -n '1,/^subject\|^promise/s/^/table: /p' "$work/out" | head -n 8
}

case_no_watchdog() {
    fails_with 's/watchdog: yes/watchdog: no/' disk-hung
    said 'FAIL disk-hung: .*watchdog'
}

case_no_quorum() {
    fails_with 's/synchronous_mode: quorum/synchronous_mode: false/; s/durability: quorum/durability: local/' \
        standbys-cut-and-primary-kill
    said 'FAIL standbys-cut-and-primary-kill: durability: lost [0-9]+ .*asynchronous replication'
}

case_default_start_timeout() {
    fails_with '/^    primary_start_timeout:/d' disk-vanished-wal
    said 'FAIL disk-vanished-wal: .*primary_start_timeout = 300 s'
}

after_case() {
    expect 0 "$ordeal" lab down --name "$lab"
    rm -r "$certificate"
}

run_cases no-watchdog no-quorum default-start-timeout -- "${@:2}"
