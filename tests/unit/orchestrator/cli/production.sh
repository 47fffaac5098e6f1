#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 60 s
# A cluster that becomes production after its agents were set up, and a copy whose archive Ordeal cannot examine.
. tests/support/loopback_cluster.sh "$@"

scenario() { # NAME STEP
    printf '%s\n' 'schema: ordeal/scenario-1' "title: $1" 'workload: { kind: ledger, clients: 1, rate: 50/s }' \
        'baseline: { for: 1s }' "method: [$2]" 'recovery: { settle: 0s }' 'checks: { durability: {} }' >"$1.yaml"
}
gives() { ordeal_gives "$@" -t topology.yaml </dev/null; } # CODE TEXT ARGUMENT...
postmaster() { head -n 1 volume/db1/data/postmaster.pid; }
refuses_failovers() { # TEXT
    local before
    before=$(postmaster)
    gives 4 "$1" run kill.yaml
    gives 4 "$1" run kills.yaml
    gives 4 "$1" gameday kill.yaml
    gives 4 "$1" certify --profile kills.yaml -o "$(mktemp -d)"
    gives 4 "$1" inject process.kill --target role=primary,process=postmaster
    kill -0 "$before" || fail "the primary was killed"
}

scenario idle '{ pause: 1s }'
scenario kill '{ fault: process.kill, target: { node: db1, process: postmaster } }'
printf 'schema: ordeal/profile-1\ntitle: Test\nscenarios: [./idle.yaml, ./kill.yaml]\n' >kills.yaml
printf 'schema: ordeal/profile-1\ntitle: Test\nscenarios: [./idle.yaml]\n' >idles.yaml
slot=(inject postgres.slot --target db1 --for 1s)

# ---- the comment ----
gives 2 INCOMPLETE certify --profile idles.yaml -o certificate
"$programs/ordeal" inject postgres.slot --target db1 --for 5m -t topology.yaml >held 2>&1 &
until_ok 60 sql "DO 'BEGIN ASSERT (SELECT count(*) = 2 FROM pg_replication_slots); END'"
sql "COMMENT ON DATABASE app IS 'Orders. ordeal: production'"
kill -KILL $!
wait $! 2>/dev/null || true
gives 0 "1 undone, 0 failed" recover

marked='database app on db1 is marked as production'
refuses_failovers "$marked"
gives 4 "$marked" run idle.yaml
gives 4 "$marked" "${slot[@]}"
gives 0 PASS run idle.yaml --production
gives 0 'undone: absent' "${slot[@]}" --production
gives 0 'database app is marked as production' doctor
output_has 'plan smoke'
gives 2 'the cluster is unchanged' verify certificate

sed 's/superuser: { user: postgres/superuser: { user: nobody/' topology.yaml >no-login.yaml
ordeal_gives 4 'could not read whether db1 is marked as production' \
    inject process.kill --target node=db1,process=postmaster -t no-login.yaml

# ---- agents that allow no fault ----
for host in db1 db2 app; do
    cp "state-$host/policy.yaml" "$host.policy"
    printf '%s\n' 'schema: ordeal/policy-1' 'target: no' 'production: yes' 'allow:' \
        "  - data-directory: $work/node/data" "  - password-file: $work/password" "  - bin-directory: $bin" \
        >"state-$host/policy.yaml"
done
gives 0 'its policy allows no run or fault' doctor
gives 2 'the cluster is unchanged' verify certificate
gives 4 'not marked as a target' run idle.yaml --production
for host in db1 db2 app; do cp "$host.policy" "state-$host/policy.yaml"; done
sql 'COMMENT ON DATABASE app IS NULL'

# ---- the archive ----
sql 'ALTER SYSTEM SET archive_mode = on' "ALTER SYSTEM SET archive_command = 'test -e %p'"
"${as_postgres[@]}" "$bin/pg_ctl" -sw -D volume/db1/data stop
start_server db1 127.0.0.11
until_ok 60 sql "DO 'BEGIN ASSERT EXISTS (SELECT FROM pg_stat_replication WHERE sync_state = ''sync''); END'"
refuses_failovers 'an archive that Ordeal cannot examine: the topology has no archive section'
gives 0 'no archive section' run idle.yaml
gives 0 undone inject process.freeze --target node=db2,process=checkpointer --for 1s
gives 0 'undone: absent' "${slot[@]}" --own-archive
echo 'own-archive: yes' >>topology.yaml
gives 0 'undone: absent' "${slot[@]}"
