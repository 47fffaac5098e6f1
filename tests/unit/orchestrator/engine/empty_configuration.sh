#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 70 s
# Processes of a real primary reload postgresql.conf while it is empty, as during Patroni's rewrite.
# Meanwhile, the standby freezes or disconnects.
. tests/support/loopback_cluster.sh "$@"

export bin file=volume/db1/data/postgresql.conf
echo "synchronous_standby_names = '\"Replica.B\"'" >>$file
cp $file complete.conf
sql 'ALTER SYSTEM RESET synchronous_standby_names' 'SELECT pg_reload_conf()'
"$bin/psql" -qX -h db2.test -U postgres -c "ALTER SYSTEM SET wal_retrieve_retry_interval = '100ms'" \
    -c 'SELECT pg_reload_conf()' >/dev/null

# The pauses are the durations of the disturbances.
cat >disturb <<'END'
set -eu
ask() { "$bin/psql" -qXAt -h "$1.test" -U postgres -c "$2"; }
signal() { kill "-$1" $(ask "$2" "SELECT pid FROM pg_stat_activity WHERE $3") || true; }
receiver="backend_type = 'walreceiver'"

: >"$file"
signal HUP db1 "$1"
sleep 1.5
cat complete.conf >"$file"
case $2 in
freeze)
    signal STOP db2 "$receiver"
    sleep 3
    signal CONT db2 "$receiver" ;;
disconnect)
    conninfo=$(ask db2 "SELECT quote_literal(current_setting('primary_conninfo'))")
    for value in "''" "$conninfo"; do
        ask db2 "ALTER SYSTEM SET primary_conninfo = $value"
        ask db2 'SELECT pg_reload_conf()'
        [ "$value" != "''" ] || sleep 5
    done ;;
flap)
    for _ in {1..40}; do
        signal TERM db2 "$receiver"
        sleep 0.1
    done ;;
esac
ask db1 'SELECT pg_reload_conf()'
END

cat >scenario.yaml <<YAML
schema: ordeal/scenario-1
title: Reload an empty file
workload: { kind: ledger, clients: 2, rate: 50/s }
baseline: { for: 2s }
method: [{ action: disturb }]
recovery: { settle: 0s }
checks: { durability: {} }
YAML

run() { # CODE TEXT PROCESSES STANDBY
    rm -rf run
    ordeal_gives "$1" "$2" run scenario.yaml -t topology.yaml -o run --watch-for 0s \
        --action "disturb=bash disturb \"$3\" $4"
}

for how in freeze flap; do
    run 0 'reloaded an empty postgresql.conf' "usename = 'load' OR application_name = 'ordeal-sampler'" $how
done
for how in freeze disconnect; do
    run 1 'without the quorum (not yet flushed by the standbys)' "backend_type = 'checkpointer'" $how
done
