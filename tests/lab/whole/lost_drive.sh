#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 500 s
# The primary's drive is gone for good, and Patroni must rebuild the member.
. tests/support/lab.sh "$1" "t-lost-$$"
. tests/support/patroni.sh
. tests/support/doctor.sh
. tests/support/large.sh

after_case() { expect 0 "$ordeal" lab down --name "$lab"; }
is_back() { [ "$(sql "$1" "SELECT state FROM pg_stat_replication WHERE application_name = 'n1'")" = streaming ]; }

# A stopwatch runs from the erase until the new primary streams to that member.
case_figures() {
    local watch ms copies
    large_lab_up patroni 8GiB
    add_data postgres 12
    checkpoint_everywhere
    {
        until_ok 120 on n1 test ! -e "$pg_data/global/pg_control"
        began=${EPOCHREALTIME/./}
        until is_back n2 || is_back n3; do sleep 0.1; done
        echo $(((${EPOCHREALTIME/./} - began) / 1000)) >"$work/stopwatch"
    } &
    watch=$!
    run_expecting 0 figures volume-erased
    wait "$watch"
    ms=$(<"$work/stopwatch")
    echo "table: stopwatch $ms ms;$(grep -m 1 redundancy "$run/summary.txt")"
    says 'n1 was back after .* MiB were copied at about [0-9]+ MiB/s; one more failure would have stopped writes'
    holds "abs(r['redundancy']['ms'] - $ms) <= r['redundancy']['resolution_ms'] + 500" # that of the stopwatch
    # A base backup that began before its source was promoted fails at any point, and Patroni takes another.
    copies=$(grep -cE 'Error when fetching backup|replica has been created' "$run/logs/n1-patroni.log")
    holds "1.5e9 < r['redundancy']['copied_bytes'] < $copies * 2.2e9"
    run_expecting 1 promised volume-erased "$(edited 's/^promise: {/& recovery: 5s,/')"
    says 'redundancy was back after .*, and promise.recovery is 5s'
}

case_files() { # F10
    local node
    sed 's/^database:/archive: { tool: pgbackrest }\n&/' topologies/lab-patroni.yaml >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
    local config=/var/lib/ordeal/pgbackrest.conf kept=${pg_data%/*/*}/pgbackrest.conf
    for node in n1 n2 n3; do on $node sh -c "cp -p $config $config.source && mv $config $kept && ln -s $kept $config"; done
    run_expecting 1 files volume-erased
    says 'n1 was rebuilt without the other files of its volume, and .*no WAL would be archived'

    printf '%s\n' '#!/bin/sh' "exec $(realpath "$ordeal") lab exec --name $lab \"\$ORDEAL_NODE\" -- cp -p $config.source $kept" >"$work/provision"
    chmod +x "$work/provision"
    run_expecting 0 provisioned volume-erased "$(edited "\$a actions: [{ name: rebuild, run: [$work/provision], watch-for: 1s }]")"
}

case_method() { # F9
    local node
    lab_up -t topologies/lab-patroni.yaml
    patronictl edit-config --force -q -s 'postgresql.create_replica_methods=[gone]' -s postgresql.gone.command=/usr/local/bin/gone >/dev/null
    until_ok 30 on n1 grep -q gone "$pg_data/patroni.dynamic.json"
    diagnose 0
    shows '"n1" in found("no-replica-method")'
    sed 's/timeout: recovery-limit + 60s/timeout: 20s/' scenarios/volume-erased.yaml >"$work/erase.yaml"
    run_expecting 5 method "$work/erase.yaml"
    says 'Error creating replica using method gone.*correct that method of postgresql.create_replica_methods'
    ! grep -q 'patronictl reinit' "$work/out" || fail "it advises the same method again"
}

run_cases figures files method -- "${@:2}"
