#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 60 s
# Whatever the umask, only its user can read a result, and none has the value of a custom setting.
. tests/support/loopback_cluster.sh "$@"

pin=48213907
for host in db1 db2; do
    echo "app.pin = $pin" >>volume/$host/data/postgresql.conf
    "$bin/psql" -qX -h $host.test -U postgres -c 'SELECT pg_reload_conf()' >/dev/null
done
sql "ALTER ROLE load SET app.pin = $pin" "ALTER DATABASE app SET app.other = $pin"

cat >leak <<SCRIPT
#!/bin/sh
: >made-by-action
psql="$bin/psql -X -h db1.test -U postgres"
\$psql -c 'SET exit_on_error = on' -c "DO 'BEGIN RAISE ''pin %'', current_setting(''app.pin''); END'" >/dev/null 2>&1
PGOPTIONS=app.pin=$pin \$psql -c '' >/dev/null 2>&1
exit 0
SCRIPT
chmod +x leak
printf '%s\n' "actions: [{ name: leak, run: [$work/leak], watch-for: 1s }]" >>topology.yaml
printf '%s\n' 'schema: ordeal/scenario-1' 'title: One' 'workload: { kind: ledger, clients: 1, rate: 50/s }' \
    'baseline: { for: 1s }' 'method: [{ action: leak, expect: { failover: no } }]' 'recovery: { settle: 0s }' \
    'checks: { durability: {} }' >one.yaml
printf 'schema: ordeal/profile-1\ntitle: One\nscenarios: [./one.yaml]\n' >profile.yaml

umask 0
mkdir given
ordeal_gives 0 PASS run one.yaml -t topology.yaml
ordeal_gives 0 PASS run profile.yaml -t topology.yaml -o given
ordeal_gives 0 PASS report given
ordeal_gives 0 PASS gameday one.yaml -t topology.yaml -o runs/game/day <<<$'go\ngo\ngo'
ordeal_gives 2 INCOMPLETE certify --profile profile.yaml -t topology.yaml -o certificate

open=$(find runs given certificate -perm /077)
[ -z "$open" ] || fail "other users may use: $open"
[ "$(stat -c %a made-by-action)" = 666 ] || fail "an action does not get the user's umask"
[ "$(grep -c "FATAL: .*$pin" volume/db1/log)" -ge 2 ] || fail "the server has not logged the value"
grep -q 'FATAL:  \[omitted\]' certificate/runs/01-one/logs/db1-*.log || fail "that line did not arrive"
grep -q 'app\.pin' certificate/certificate.json || fail "the setting is not described"
! grep -ral $pin runs given certificate || fail "these files have the value"

ordeal_gives 2 'the cluster is unchanged' verify certificate -t topology.yaml
sql 'ALTER ROLE load SET app.pin = 1'
ordeal_gives 2 'the cluster has CHANGED' verify certificate -t topology.yaml
