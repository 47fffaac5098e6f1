#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 40 s
# alone: it limits the resolution of an outage
# Logins hang behind HAProxy without shutdown-sessions. Ordeal keeps trying, and fills nothing up.
# The soak has a long freeze, with sslmode=disable.
# usage: frozen_primary.sh BUILD [CASE...]
. tests/support/url_cases.sh "$1" short locked + long -- "${@:2}"

move='pg_ctl -D data2 -sw promote; tell-haproxy "disable server pg/s1; enable server pg/s2"'

# The independent client has its own frontend, so that only Ordeal counts against maxconn.
# The watch outlasts the timeout of the commits that hang.
measures_freeze() { # SECONDS SSLMODE
    local client ms
    new_haproxy 'maxconn 20' 'frontend other' 'bind 127.0.0.1:5001' 'timeout client 1s' 'default_backend pg'
    admin 1 'CREATE TABLE independent ()' 'ALTER TABLE independent OWNER TO app'
    as_user "$venv/bin/python" bin/outage_client.py "${proxy/5000/5001}" stop >client &
    client=$!
    url_run 0 frozen failover --url "$proxy?sslmode=$2" --max-connections 16 --watch-for 10s \
        --action "failover=freeze; sleep $1; $move"
    touch stop
    wait "$client"
    ms=$(cat client)
    python3 -c 'import json, sys
f = json.load(sys.stdin)["failover"]
print(sys.argv[1], *("%(outage_ms).0f +- %(resolution_ms).0f ms" % o for o in (f, f["new_connections"])), sep=", ")' \
        "table: independent client, all clients, new connections: $ms ms" <"$run/result.json"
    holds "all(abs(o['outage_ms'] - $ms) <= 1000 and o['resolution_ms'] <= 1000 for o in (f, f['new_connections']))"
    nothing_lost "$run"
}

case_short() { measures_freeze 2 prefer; }
case_long() { measures_freeze 23 disable; }

# Each login takes a connection slot, and waits before its first answer, even if its client leaves.
case_locked() {
    local waiting
    new_haproxy
    start_watch locked "$proxy?sslmode=disable"
    waiting=$(admin 1 BEGIN 'LOCK pg_authid' 'SELECT FROM pg_sleep(6)' \
        "SELECT count(*) FROM pg_locks WHERE NOT granted AND pid NOT IN (SELECT pid FROM pg_stat_activity)")
    ((waiting == 2)) || fail "$waiting logins wait on the server"
}

new_pair
"$case"
