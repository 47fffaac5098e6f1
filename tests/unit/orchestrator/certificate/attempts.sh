#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 70 s
# A certification that release 1.1 began resumes, says first what it cannot test, and shows every attempt.
released=${RELEASE_CACHE:-/var/cache/ordeal/releases}/c409a125/build/ordeal
git cat-file -e c409a125 2>/dev/null || { echo "not run: this clone does not have the commit c409a125" && exit 0; }
[ -x "$released" ] || tests/support/prebuild "$1" c409a125 || exit
agents=${released%/*} checksums=yes
. tests/support/loopback_cluster.sh "$@"

scenario() { # NAME STEP [CHECK]
    printf '%s\n' 'schema: ordeal/scenario-1' "title: $1" 'workload: { kind: ledger, clients: 2, rate: 50/s }' \
        'baseline: { for: 1s }' "method: [$2]" 'recovery: { settle: 0s }' "checks: { durability: {}, ${3-} }" >"$1.yaml"
}
profile() { printf 'schema: ordeal/profile-1\ntitle: Test\nscenarios: [%s]\n' "$1" >profile.yaml; }
certify() { ordeal_gives "$1" "$2" certify --profile profile.yaml -t topology.yaml -o certificate "${@:3}"; }
is() { [ "$1" = "$2" ] || { cat out && echo "got: $1; expected: $2" && exit 1; }; }
attempts() { (cd certificate/unfinished && echo *); }
without=(--without 'swap,oom,multixact,connection-storm,node-kill,archive')

scenario same '{ pause: 1s }'
scenario changed '{ pause: 1s }'
scenario pages '{ pause: 1s }' 'integrity: {}'
profile 'same, changed, pages'
programs=$agents certify 0 PASS "${without[@]}"
upgrade_agents

profile 'same, pages'
certify 4 'has no scenario for the run certificate/runs/02-changed'
scenario changed '{ pause: 2s }'
scenario lock '{ fault: postgres.locks, target: client, with: { table: public.later, hold: 200ms, pause: 10ms }, for: 3s }'
scenario disk-vanished '{ fault: disk.shutdown, target: primary, for: 2s }'
profile 'lock, same, changed, pages, disk-vanished'
certify 2 --retry "${without[@]}"
is "$(attempts)" '02-changed.1 03-pages.1'
is "$(cd certificate/runs && echo 0*)" '01-lock 01-same 03-changed 04-pages 05-disk-vanished'
grep -q '^  *lock (' out
sed -i '/^expected/q' out
output_has 'cannot run disk-vanished'
output_has 'can pass only with --without drive-failure,durability'
output_has 'expected 3 scenarios in about'
is "$(grep -c 1/5 out)" 0

without+=(--without 'drive-failure,durability')
sql '\c app' 'CREATE TABLE later ()' 'GRANT ALL ON later TO load'
certify 2 'not tested: lock' "${without[@]}"
certify 0 'lock: inconclusive (' "${without[@]}" --retry
is "$(attempts)" '01-lock.1 02-changed.1 03-pages.1'
ordeal_gives 0 'earlier run lock: inconclusive' verify certificate --ca pki/ca.crt
output_has 'changed: pass (the scenario has changed'
is "$(grep -o 'Earlier run in' certificate/certificate.html | wc -l)" 3

# A failure stays, with --retry and if an upgrade has changed its scenario.
rm -r certificate
scenario outage '{ fault: postgres.locks, target: client, with: { table: ordeal.journal, hold: 3s }, for: 4s, expect: { writes: return } }' \
    'failover-time: { max: 1s }'
profile outage
certify 1 FAIL
scenario outage '{ pause: 1s }'
certify 4 'the profile or one of its scenarios has changed'
sed -i 's/^  "ordeal": "[^"]*"/  "ordeal": "0.1.0"/' certificate/state.json
certify 1 FAIL --retry
[ ! -e certificate/unfinished ]
