#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 300 s
# The loss of a zone takes its DCS members and its proxy. The labs differ in one node's zone.
. tests/support/lab.sh "$1" "t-zones-$$"
. tests/support/patroni.sh
. tests/support/doctor.sh

lab_with() { # SCRIPT of sed
    sed "$1" "topologies/lab-${2-patroni}.yaml" >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
}
after_case() { expect 0 "$ordeal" lab down --name "$lab"; }
hit() { holds "sorted((x['fault'], x['target']) for x in r['faults']) == $1"; }

case_sound() {
    lab_with ''
    diagnose 0
    shows 'what("zone-loss") == "the loss of zone d would leave no proxy" and not unchecked("zone-loss")'
    diagnose 0 "$(edited '/name: e2/,/zone:/s/zone: b,\?//')"
    shows 'unchecked("zone-loss")'
    run_expecting 0 sound zone-loss
    hit "[('node.isolate', 'e1'), ('node.power-loss', 'n1')]"
}

case_dcs_majority() { # F8
    lab_with '/name: e2/s/zone: b/zone: a/'
    diagnose 0
    shows '"zone a would leave no DCS majority (1 of 3 members)" in what("zone-loss")'
    run_expecting 1 majority zone-loss
    says 'the expected failover did not happen'
    hit "[('node.isolate', 'e1'), ('node.isolate', 'e2'), ('node.power-loss', 'n1')]"
}

case_proxy_inside() {
    lab_with '/name: lb/s/zone: d/zone: a/'
    diagnose 0
    shows 'what("zone-loss") == "the loss of zone a would leave no proxy"'
    run_expecting 1 proxy zone-loss
    hit "[('node.isolate', 'e1'), ('node.isolate', 'lb'), ('node.power-loss', 'n1')]"
}

case_no_power_driver() {
    lab_with '' quorum
    run_expecting 0 isolated zone-loss "$(edited '/^power:/,/^[a-z]/{/^power:/d;/^  /d}')"
    hit "[('node.isolate', 'n1')]"
    run_expecting 0 powered zone-loss
    expect 4 "$ordeal" run zone-loss -t "$(edited 's/zone: [bc]/zone: a/')" -o "$work/one"
    says 'does not put the database nodes into several zones'
}

run_cases sound dcs-majority proxy-inside no-power-driver -- "${@:2}"
