#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 120 s
# A cluster with asynchronous replication loses commits and fails, whatever its topology promises.
. tests/support/lab.sh "$1" "t-certify-async-$$"
. tests/support/certificate.sh

profile standbys-cut-and-primary-kill

fails_under() { # PROMISE SED-SCRIPT
    sed -e "s/durability: [a-z-]*/durability: $1/" -e "${2-}" "$labs/$lab/topology.yaml" >"$work/topology.yaml"
    topology=$work/topology.yaml certificate=$(mktemp -d -p "$work")
    certify 1 --profile "$work/profile.yaml"
    grep -q '^cannot pass .*replication is asynchronous' "$work/err" || fail "it did not say so at its start"
    echo "table: $1: $(unwrapped "$work/out" | head -c 200 | head -n 1)"
}

loses_under() {
    fails_under "$@"
    says 'lost [0-9]+ of [0-9]+ acknowledged commits'
    states 'c["verdict"] == "FAIL" and c["scenarios"][0]["rpo"]["transactions"] > 0'
}

lab_up -t topologies/lab-archive.yaml
for node in n1 n2 n3; do
    sql $node "ALTER SYSTEM SET synchronous_standby_names = ''"
    sql $node 'SELECT pg_reload_conf()' >/dev/null
done
loses_under quorum 's/promote: safe/promote: allow-loss/'
loses_under local 's/promote: safe/promote: allow-loss/'
verify 1
says '^FAIL'
certify 1 --profile "$work/profile.yaml" --without node-kill # a failure is never repeated
states 'c["scenarios"][0]["rpo"]["transactions"] > 0 and c["unfinished"] == {}'
fails_under no-loss 's/failover: 30s/failover: 5s/' # `promote: safe` promotes nothing
says 'replication is asynchronous.*allow-loss'
