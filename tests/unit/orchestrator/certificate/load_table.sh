#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 90 s
# A certification builds the table of its load once, and leaves nothing however it ends.
. tests/support/loopback_cluster.sh "$@"

ask() { "$bin/psql" -XAt -h db1.test -U "${2:-postgres}" app -c "$1"; }
builds() { grep -c 'checkpoint starting: .* force' volume/db1/log || true; } # each ends with one

nothing_left() {
    local left
    left=$(ask "SELECT nspname FROM pg_namespace WHERE nspname ~ '^ordeal'")
    [ -z "$left" ] || { cat out; fail "left: $left"; }
}

signal_under_load() { # SIGNAL
    "$programs/ordeal" "${certify[@]}" "$1" >out 2>&1 &
    until [ "$(ask "SELECT count(*) > 0 FROM pg_stat_activity WHERE query ~ '^SELECT transfer'")" = t ]; do
        kill -0 $!
        sleep 0.2
    done
    kill "-$1" $!
    wait $! || true
}

tee one.yaml >two.yaml <<YAML
schema: ordeal/scenario-1
title: Under load
workload: { kind: ledger, clients: 1, rate: 20/s }
baseline: { for: 1s }
method: [{ fault: process.freeze, target: { role: primary, process: checkpointer }, for: 1s }]
recovery: { settle: 1s }
checks: { durability: {} }
YAML
printf 'schema: ordeal/profile-1\ntitle: Two\nscenarios: [./one.yaml, ./two.yaml]\n' >profile.yaml
certify=(certify -v --profile profile.yaml -t topology.yaml -o)
keep=(inject postgres.write-load -t topology.yaml --target app --with rate=1MB/s --with size=8MB --with keep=yes --for 5s)

echo 'load: { wal-rate: 1500kB/s }' >>topology.yaml
ordeal_gives 0 "the load's table has 256 MiB (twice shared_buffers)" plan one.yaml -t topology.yaml
sed -i '$s/ }/, table-size: 8MB }/' topology.yaml
sql 'ALTER SYSTEM SET log_checkpoints = on' 'SELECT pg_reload_conf()'
before=$(builds)
ordeal_gives 2 'generated load on a table of 8.0 MiB' "${certify[@]}" whole
output_has 'one pass'
output_has 'two pass'
grep -q 'generated load on a table of 8.0 MiB' whole/certificate.html
nothing_left
[ $(($(builds) - before)) -eq 1 ] || fail "the table was built $(($(builds) - before)) times"

signal_under_load TERM
nothing_left
signal_under_load KILL
ordeal_gives 3 '' recover KILL/runs -t topology.yaml
nothing_left

ordeal_gives 0 '' "${keep[@]}" # as after a kill between two runs
ordeal_gives 0 "the load's table is dropped" recover -t topology.yaml
nothing_left

ask 'CREATE SCHEMA ordeal_kept_load' load >/dev/null
ordeal_gives 2 'schema "ordeal_kept_load" already exists' "${certify[@]}" foreign
