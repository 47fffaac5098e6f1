#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 20 s
# Shortly before a wraparound, doctor warns, and no command starts a load that would use up the IDs.
# The age is written to pg_database, because pg_resetwal would cut off the standby.
. tests/support/loopback_cluster.sh "$@"

url='host=db1.test user=load dbname=app'

leave() { # COLUMN COUNT
    sql "UPDATE pg_database SET $1 = (($1::text::bigint + 2150483649 + $2) % 4294967296)::text::xid
        WHERE datname = 'template0'"
}

scenario() { # NAME RATE STEP
    printf '%s\n' 'schema: ordeal/scenario-1' "title: $1" "workload: { kind: ledger, clients: 2, rate: $2/s }" \
        'baseline: { for: 1s }' "method: [$3]" 'recovery: { settle: 0s }' 'checks: { durability: {} }' >"$1.yaml"
}

warnings() { # ARGUMENT...
    "$programs/ordeal" doctor --json "$@" >doctor.json 2>doctor.log || true
    jq -r '[.findings[].id | select(endswith("wraparound"))] | sort | join(" ")' doctor.json
}

expect_warnings() { # IDS
    [ "$(warnings -t topology.yaml)" = "$1" ] || fail "doctor does not warn of just: $1"
    [ "$(warnings --url "$url")" = "$1" ] || fail "doctor --url does not warn of just: $1"
}

sql 'ALTER SYSTEM SET autovacuum = off' 'SELECT pg_reload_conf()'
scenario locks 50 '{ fault: postgres.multixact, target: { role: client }, for: 2s,
    with: { clients: 4, updaters: 2, pause: 50ms, reach: multixacts } }'
scenario slow 50 '{ pause: 1s }'
scenario fast 5000 '{ pause: 1s }'

ordeal_gives 0 PASS run locks.yaml -t topology.yaml
expect_warnings ''

leave datminmxid 2000
expect_warnings multixact-wraparound
refusal='MultiXact IDs are left before a wraparound'
ordeal_gives 4 "$refusal" run locks.yaml -t topology.yaml
ordeal_gives 4 "$refusal" run locks.yaml --url "$url" --yes
ordeal_gives 4 "$refusal" inject postgres.multixact --target app --for 16s -t topology.yaml

leave datfrozenxid 5000000
expect_warnings 'multixact-wraparound transaction-wraparound'
ordeal_gives 4 'transaction IDs are left' run fast.yaml -t topology.yaml
ordeal_gives 4 'transaction IDs are left' run fast.yaml --url "$url" --yes
ordeal_gives 0 PASS run slow.yaml -t topology.yaml
