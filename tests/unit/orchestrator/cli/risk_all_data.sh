#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 30 s
# Each command that runs a scenario asks for --risk-all-data. With it, this cluster lacks a power driver, so no node is cut.
# tests/lab/flushes.sh shows that a lab needs no such option.
. tests/support/loopback_cluster.sh "$@"

scenario() { # NAME STEP
    printf '%s\n' 'schema: ordeal/scenario-1' "title: $1" 'workload: { kind: ledger, clients: 2, rate: 50/s }' \
        'baseline: { for: 1s }' "method: [$2]" 'recovery: { settle: 0s }' 'checks: { durability: {} }' >"$1.yaml"
}
refusal='step cut puts all data at risk, and needs --risk-all-data'

needs_option() { # ARGUMENT...
    ordeal_gives 4 "$refusal" "$@" </dev/null
    ordeal_gives 4 'needs a power driver' "$@" --risk-all-data </dev/null
}

scenario idle '{ pause: 1s }'
scenario all '{ name: cut, fault: node.power-loss, target: { role: database, mode: all }, for: 1s }'
printf 'schema: ordeal/profile-1\ntitle: Test\nscenarios: [all, idle]\n' >profile.yaml

needs_option run all.yaml -t topology.yaml
needs_option run all.yaml -t topology.yaml --repeat 2
needs_option gameday all.yaml -t topology.yaml
needs_option compare-servers topology.yaml topology.yaml --with all.yaml
ordeal_gives 0 'needs --risk-all-data, and a trial' plan all.yaml -t topology.yaml

# A file cannot make a cluster a lab.
sed "s/^kind: .*/kind: lab/; s|^control: {|& network-namespace: /proc/$$/ns/net,|" topology.yaml >claimed.yaml
needs_option run all.yaml -t claimed.yaml
ordeal_gives 4 'Give --risk-all-data' inject node.power-loss --target role=database,mode=all --for 1s -t claimed.yaml
ordeal_gives 4 'lasting gap in the archive' inject archive.command --target db1 --with kind=lie --for 2s -t claimed.yaml

ordeal_gives 0 "$refusal" run profile.yaml -t topology.yaml -o profile
output_has '1 of 2 were skipped'
ordeal_gives 0 "$refusal" report profile
ordeal_gives 2 "$refusal" run profile.yaml -t topology.yaml --strict

certify() { # CODE TEXT OPTION...
    ordeal_gives "$1" "$2" certify --profile profile.yaml -t topology.yaml -o certificate \
        --without swap,oom,multixact,connection-storm,archive "${@:3}"
}
certify 2 "$refusal"
output_has 'not tested: node-kill'
certify 2 'needs a power driver' --risk-all-data
