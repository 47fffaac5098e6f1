#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 110 s
# limit: 1800 s
# From an SSH login to a verdict: init, deploy, doctor, run and undeploy on a Patroni cluster that has nothing of
# Ordeal, by a user without root. Afterward the hosts are as before, and no secret was written anywhere.
. tests/support/staging.sh "$1"

STAGING_SUDO=password STAGING_API=password staging_up
snapshot before
export ORDEAL_SUDO_PASSWORD=deploy-secret
tests/support/tools/watch-arguments "$(basename "$(cat "$root/cgroup")")" "$(staging runner id -u)" >"$work/arguments" &
watcher=$!
keep() { cat "$work/out" "$work/err" >>"$work/printed"; }

started=$SECONDS
init_site && keep
expect 0 site deploy <<<yes && keep
for host in "${hosts[@]}"; do says "$host: ready"; done
says '^  - password-file: "/etc/ordeal/admin.pass"'
expect 0 site doctor && keep
! grep no-allow-list "$work/out" || fail "deploy wrote no list"
echo "table: init, deploy and doctor took $((SECONDS - started)) s"
[ $((SECONDS - started)) -lt 60 ] || fail "the first three commands took a minute or more"
members_agree site doctor
staging on pg-02 grep -q '^# Consent given by runner@.* at the prompt' /var/lib/ordeal/policy.yaml || fail "no consent"
expect 0 site status && keep
says '^pg-01 .*primary'
! same_as before >/dev/null || fail "the snapshot does not see the agents"

expect 0 site run primary-kill -o results && keep
sed 's/^/table: /' "$work/out"
junit_agrees "$root/runner/results" 0

printf '%s-secret\n' deploy api super copy >"$work/secrets"
staging on pg-01 sh -c 'for file in /etc/ordeal/*.pass; do cat "$file"; echo; done' | grep . >>"$work/secrets"
[ "$(sort -u "$work/secrets" | wc -l)" -eq 7 ] || fail "deploy did not generate three passwords"
sed -s -n 2p "$root"/runner/site/pki/*.key >>"$work/secrets"
cat "$root"/*/changes/var/lib/ordeal/ordeald.log >>"$work/printed"

expect 0 site undeploy --yes && keep
kill "$watcher"
is_as before
expect 0 site undeploy --yes
says 'nothing is deployed'

grep -q psql "$work/arguments" && grep -q sudo "$work/arguments" || fail "the hosts' programs were not watched"
! grep -rlFf "$work/secrets" "$work/printed" "$work/arguments" "$root"/runner/{results,site/topology.yaml} \
    "$root"/*/changes/var/log || fail "a secret was written to these files"
