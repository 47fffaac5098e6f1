#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 60 s
# A certificate has no secret of the cluster or of its alerts, and no digest that confirms a guess.
# Changed secrets are still found.
command -v prometheus >/dev/null || { echo "not run: prometheus is not installed" && exit 0; }
. tests/support/planted.sh "$@"

has_none() { ! grep -rai sesame "$@" || fail "a secret was written"; }
sum() { sha256sum | cut -c1-16; }
fires() { curl -fsS --noproxy '*' 'http://127.0.0.1:9090/api/v1/alerts' | grep -q 'firing.*firing'; }

mkdir share
mount -t tmpfs https://u:sesame@dav.test share
upgrade_agents # the new ones see that mount
allow_load

kill_run killed sesame2
ordeal_gives 5 'setting app.license' recover killed -t topology.yaml
output_has 'changed from digest'
has_none killed out
plant sesame1
ordeal_gives 0 clean recover -t topology.yaml

for alert in 1 2; do
    echo "  - { alert: Twin, expr: vector(1), labels: { password: sesame $alert, pass: sesame, zone: a,"
    echo "      target: 'https://u:sesame@h', dsn: 'host=h password=sesame' }, annotations: { a: sesame } }"
done | cat <(printf 'groups:\n- name: g\n  rules:\n') - >rules.yml
echo '{ global: { evaluation_interval: 1s }, rule_files: [rules.yml] }' >prometheus.yml
prometheus --config.file prometheus.yml --storage.tsdb.path tsdb --web.listen-address 127.0.0.1:9090 2>prometheus.out &
echo 'prometheus: { url: "http://127.0.0.1:9090" }' >>topology.yaml
until_ok 60 fires

sed -i '1i host all nobody 127.0.0.1/32 ldap ldapserver=h ldapbasedn=b ldapbinddn=d ldapbindpasswd=sesame' \
    volume/db?/data/pg_hba.conf
sql "ALTER ROLE load SET app.pin = 'sesame1'"
plant_misspelled
PGAPPNAME=postgres://u:sesame@h "$bin/psql" -X -h db1.test -U postgres \
    -c 'SELECT txid_current(), pg_sleep(600)' >/dev/null 2>&1 &

"$programs/ordeal" doctor -t topology.yaml >doctor 2>&1 || true
"$programs/ordeal" doctor -t topology.yaml --json >>doctor 2>&1 || true
certify 2 'one pass'
has_none certificate doctor out
run=certificate/runs/01-one
[ "$(grep -c '"name":"Twin".*redacted.*zone=\\"a\\"","state":"firing"' $run/journal.ndjson)" -eq 2 ] ||
    fail "two alerts that differ only in a secret are not both recorded"
grep -qF 'u:[redacted]@h' $run/samples/db1-*.ndjson || fail "the session's name did not arrive"
grep -qF 'u:[redacted]@dav.test' $run/nodes/db1-before.json || fail "the mount did not arrive"
for digest in "$(printf sesame1 | sum)" "$(printf 'false sesame1' | sum)" "$(sum <topology.yaml)" 'with checksum'; do
    ! grep -rl "$digest" certificate || fail "these files have a digest without a key"
done

verify 2 'the cluster is unchanged'
sed -i s/sesame-load/sesame-other/ topology.yaml
sed -i s/sesame-bare/sesame-other/ volume/db2/data/postgresql.conf
verify 2 'load: its hidden value has changed'
output_has 'db2.member.pending.ssl_pasphrase_comand: its hidden value has changed'
has_none out
certify 4 'the topology file has changed'
sed -i s/sesame-other/sesame-load/ topology.yaml

# The same key in other bytes is another key for the digests.
kill_run other-key sesame1
echo >>pki/orchestrator.key
verify 2 'as far as it was compared, the cluster is unchanged'
output_has "a load's programs: the certificate was made with another key"
certify 4 "the orchestrator's key, and perhaps the topology file, has changed"
ordeal_gives 5 'the run was made with another key' recover other-key -t topology.yaml
ordeal_gives 0 clean recover -t topology.yaml
