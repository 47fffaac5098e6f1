#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 70 s
# limit: 1200 s
# rolling-upgrade from 17.9 to 17.10. It stops after an upgrade that fails.
# The soak adds the upgrade under Patroni.
. tests/support/lab.sh "$1" "t-rolling-$$"
. tests/support/consumers.sh
installed postgresql-17.9 postgresql-17.10

upgrades() { # MANAGER
    local node
    lab_up --postgres 17.9 --upgrade-to 17.10 --manager "$1"
    run_expecting 0 "$1" rolling-upgrade
    says 'switched over from n1 to n[23]'
    for node in n1 n2 n3; do
        [ "$(sql $node 'SHOW server_version')" = 17.10 ] || fail "$node was not upgraded"
    done
    grep '^  outage' "$work/out"
}

case_manual() {
    upgrades manual
    expect 2 "$ordeal" run rolling-upgrade -t "$topology" -o "$work/failed" --action upgrade=false
    says 'action upgrade failed'
    ! grep -q '"event": *"switchover"' "$work/failed/journal.ndjson" || fail "it went on after a failed upgrade"
}

case_patroni() { upgrades patroni; }

run_cases manual + patroni -- "${@:2}"
