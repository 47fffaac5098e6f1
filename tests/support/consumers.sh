# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# For tests of consumers, upgrades and known defects; sourced after lab.sh.
. tests/support/patroni.sh

installed() { # TARGET...: of make
    with_proxies make --silent --no-print-directory "$@" >"$work/installed" 2>&1 || skip "$(tail -n 2 "$work/installed")"
}

lab_down() { expect 0 "$ordeal" lab down --name "$lab"; }

check_holds() { # CHECK EXPRESSION: in Python, about the last run; c is that check and d its details
    holds "(lambda c: (lambda d: $2)(c['details']))([c for c in r['checks'] if c['name'] == '$1'][0])"
}

no_logical_slots() {
    local node
    for node in n1 n2 n3; do
        [ "$(sql $node "SELECT count(*) FROM pg_replication_slots WHERE slot_type = 'logical'")" = 0 ] || return
    done
}

after_case() { lab_down; }
