#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 90 s
# `ordeal doctor` on the Patroni lab: as it is, then with real defects.
# It is a variant of quorum.sh with another manager.
. tests/support/lab.sh "$1" "t-doctor-patroni-$$"
. tests/support/patroni.sh
. tests/support/doctor.sh

configure() { patronictl edit-config --force -q "${@/#/--set=}"; }
reports() { # EXPRESSION, once every member has read the change
    "$ordeal" doctor --json -t "$topology" >"$work/doctor.json" || true
    (shows "$1")
}

as_it_is() {
    diagnose 0
    shows 'ids == {"no-watchdog", "restart-timeout", "zone-loss"} and not notes'
    shows 'not unchecked("rewind-login")'
    shows 'fault("n1", "patroni.config") == fault("e1", "process.kill") == "works: "'
    expect 0 "$ordeal" doctor -t "$topology"
    sed -i -E '/\[(restart-timeout|zone-loss)\]/,/^$/d; /^Ordeal advises/,/^[0-9]* errors/d' "$work/out" # for its default timeout and single proxy
    fits 20
}

timeouts() {
    configure primary_start_timeout=10
    until_ok 20 reports 'ids == {"no-watchdog", "zone-loss"} and not notes'
    diagnose 0 "$(edited 's/failover: 45s/failover: 20s/')"
    shows '"with ttl 20" in what("failover-slow") and not found("failover-impossible")'
    diagnose 4 "$(edited 's/failover: 45s/failover: 10s/')"
    shows 'found("failover-impossible") and not found("failover-slow")'
}

dcs() {
    diagnose 0 "$(edited '/name: "\?e3/d')"
    shows '"2 DCS members" in what("dcs-members")'
    on n2 sh -c 'setsid etcd --data-dir /var/lib/postgresql/etcd </dev/null >/dev/null 2>&1 &'
    on n3 sh -c 'setsid etcd --data-dir /tmp/etcd </dev/null >/dev/null 2>&1 &'
    until_ok 20 on n3 test -e /tmp/etcd/member/snap/db
    until_ok 20 reports 'found("dcs-volume") == ["n2"]'
}

durability() {
    configure synchronous_mode_strict=false
    until_ok 20 reports '"strict is off" in what("manager-durability") and not d["ok"]'
    diagnose 0 "$(promising no-loss)"
    configure synchronous_mode=false
    until_ok 20 reports '"synchronous_mode is off" in what("sync-set") and not found("manager-durability")'
}

not_ready() {
    patronictl pause --wait >/dev/null
    diagnose 4
    shows '"paused" in what("manager") and unchecked("no-watchdog") and found("sync-set")'
    diagnose 4 "$(edited 's/10.77.0.1,/10.77.0.99,/')"
    shows 'found("unreachable") == ["n1"] and found("manager-durability")'
}

lab_up -t topologies/lab-patroni.yaml
as_it_is
timeouts
dcs
durability
not_ready
