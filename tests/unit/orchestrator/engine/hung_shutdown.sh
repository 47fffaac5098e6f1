#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 60 s
# The defect shutdown-hangs-after-crash is named, and the advice repairs the standby.
. tests/support/loopback_cluster.sh "$@"

if grep -qxE '13|14' volume/db1/data/PG_VERSION; then
    echo 'not run: this PostgreSQL is not known to hang in its shutdown'
    exit 0
fi
ordeal_gives 0 'known defect shutdown-hangs-after-crash of' doctor -t topology.yaml --json

# restore_command holds the startup process at the moment that the defect needs.
hang() {
    local postmaster
    postmaster=$(head -1 volume/db2/data/postmaster.pid)
    pkill -KILL -P "$postmaster" -f 'background writer'
    until [ -e volume/db2/held ]; do sleep 0.1; done
    kill -INT "$postmaster"
}

"$bin/psql" -qX -h db2.test -U postgres \
    -c "ALTER SYSTEM SET restore_command = 'test -e /tmp/hang && touch ../held && sleep 60; false'" \
    -c 'SELECT pg_reload_conf()' >/dev/null
sql 'ALTER SYSTEM RESET synchronous_standby_names' 'SELECT pg_reload_conf()'
sed -i 's/durability: quorum/durability: local/' topology.yaml
cat >scenario.yaml <<YAML
schema: ordeal/scenario-1
title: Fast shutdown after a crash
workload: { kind: ledger, clients: 2, rate: 20/s }
baseline: { for: 2s }
method:
  - { action: hang, expect: { failover: any } }
recovery: { timeout: 5s, settle: 1s }
checks: { recovery: {} }
YAML
{
    until [ -e hang ]; do sleep 0.1; done
    hang
    rm hang
} &
ordeal_gives 5 'pg_ctl stop -m immediate' \
    run scenario.yaml -t topology.yaml -o run --watch-for 0s \
    --action 'hang=touch /tmp/hang; while [ -e /tmp/hang ]; do sleep 0.1; done'
grep -q 'known defect shutdown-hangs-after-crash of' run/result.json
if grep 'rebuild it' run/result.json; then exit 1; fi

on_node db2 "${as_postgres[@]}" "$bin/pg_ctl" -sw -D "$work/node/data" stop -m immediate
start_server db2 127.0.0.12
ordeal_gives 0 '' recover run -t topology.yaml
