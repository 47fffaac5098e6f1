#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 25 s
# A standby outside the topology does not pass for the member whose application_name it has. All
# connections come from 127.0.0.1, which is no member's address, as behind NAT.
. tests/support/loopback_cluster.sh "$@"

cat >quiet.yaml <<YAML
schema: ordeal/scenario-1
title: No fault
workload: { kind: ledger, clients: 1, rate: 5/s }
baseline: { for: 2s }
method: [{ name: wait, pause: 1s }]
checks: { replication: {} }
YAML

await() { # HOST QUERY
    for _ in {1..300}; do
        [ "$("$bin/psql" -AtX -h "$1.test" -U postgres -c "$2")" != t ] || return 0
        sleep 0.1
    done
    echo "never true on $1: $2"
    exit 1
}

change() { # HOST SETTING
    "$bin/psql" -qX -h "$1.test" -U postgres -c "ALTER SYSTEM SET $2" -c 'SELECT pg_reload_conf()' >/dev/null
}

named() { # COUNT
    await db1 "SELECT count(*) = $1 AND max(flush_lsn) = min(flush_lsn) FROM pg_stat_replication
        WHERE state = 'streaming' AND application_name ILIKE 'replica.b'"
    await db2 "SELECT status = 'streaming' FROM pg_stat_wal_receiver"
}

is_refused() {
    ordeal_gives 4 'db2: another replication client has its application_name Replica.B' \
        run quiet.yaml -t topology.yaml -o "$1"
}

"${as_postgres[@]}" "$bin/pg_basebackup" -c fast -N -R -D volume/app/data -d 'host=db1.test application_name=other'
start_server app 127.0.0.13
named 1
ordeal_gives 0 PASS run quiet.yaml -t topology.yaml -o other-name

change app "primary_conninfo = 'host=db1.test application_name=replica.b'"
named 2
is_refused beside

# The primary then has only one row of that name.
await app "SELECT pg_create_physical_replication_slot('replica_b') IS DISTINCT FROM NULL"
change db2 "primary_conninfo = 'host=app.test application_name=replica.b'"
named 1
is_refused between
