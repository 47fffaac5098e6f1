#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 90 s
# Stresses behind an HAProxy whose maxconn is below max_connections. $CASES chooses among the cases.
. tests/support/loopback_cluster.sh "$@"

printf '%s\n' global ' maxconn 40' 'listen primary' ' bind 127.0.0.13:5000' ' timeout connect 4s' \
    ' timeout client 30m' ' timeout server 30m' ' server db1 127.0.0.11:5432' >haproxy.cfg
/usr/sbin/haproxy -D -f haproxy.cfg
sed -i 's/^endpoint:.*/endpoint: { address: app.test, port: 5000 }/' topology.yaml

scenario() { # STEP CHECK
    cat >scenario.yaml <<YAML
schema: ordeal/scenario-1
title: Behind a proxy
workload: { kind: ledger, clients: 2, rate: 20/s }
baseline: { for: 2s }
method: [{ target: { role: client }, $1 }]
recovery: { settle: 1s }
checks: { durability: {}, $2 }
YAML
    rm -rf run
}
contention='fault: postgres.multixact, with: { clients: 40, updaters: 4, reach: multixacts }, for: 8s'

case_agents() {
    scenario "$contention" 'failover-time: { max: 5s }'
    ordeal_gives 0 PASS run scenario.yaml -t topology.yaml -o run
    grep -q '"open":4[4-9]' run/journal.ndjson
}

case_url() {
    scenario "$contention" 'failover-time: { max: 5s }'
    HOME=$work ordeal_gives 0 'a proxy admitted only' run scenario.yaml --url postgres://load@app.test:5000/app \
        --max-connections 90 --yes -o run
}

case_limit() {
    scenario 'fault: postgres.connect-storm, with: { kind: hold, clients: 45, rate: 50/s },
        ramp: { of: clients, to: 60 }, for: 4s' 'limit: {}'
    "$programs/ordeal" run scenario.yaml -t topology.yaml -o run >out 2>&1 || [ $? -eq 2 ]
    output_has "limited by the proxy's connection limit"
}

generates_on() { # HOST
    local until=$((SECONDS + 30))
    until "$bin/psql" -XAt -h "$1" -U postgres -c "SELECT 1 FROM pg_stat_activity WHERE usename = 'load'" | grep -q 1; do
        [ $SECONDS -lt $until ] || { cat out; echo "the load has no session on $1"; exit 1; }
        sleep 0.2
    done
}

# No proxy closes the sessions of a primary that hangs. This case must be the last.
case_failover() {
    local postmaster
    "$programs/ordeal" inject postgres.write-load -t topology.yaml --target app --with rate=100kB/s \
        --with size=8MB --for 60s >out 2>&1 &
    generates_on db1.test
    postmaster=$(head -1 volume/db1/data/postmaster.pid)
    kill -STOP "$postmaster"
    xargs kill -STOP <"/proc/$postmaster/task/$postmaster/children"
    "$bin/psql" -qX -h db2.test -U postgres -c 'SELECT pg_promote()' >/dev/null
    generates_on db2.test
    kill $! # the undo removes the load's cgroups from this host
    wait $! || true
    output_has undone
}

for name in ${CASES:-agents url limit failover}; do
    "case_$name"
    echo "ok $name"
done
