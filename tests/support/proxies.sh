# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154,SC2034,SC2120
# Real proxies and poolers with their default settings, and an independent client; sourced after url.sh.

reachable() { psql -XAt "$1" -c 'SELECT 1'; } # URL

# Server 1 with a synchronous standby, server 2, and the application's own table.
new_pair() {
    new_server 1
    admin 1 'CREATE TABLE orders (id serial PRIMARY KEY)' 'ALTER TABLE orders OWNER TO app'
    new_standby 2 1
    admin 1 "ALTER SYSTEM SET synchronous_standby_names = '*'" 'SELECT pg_reload_conf()' >/dev/null
    as_user point 1
}

cat >bin/switchover <<'END'
#!/bin/sh -e
# switchover OLD NEW: promotes NEW after a clean shutdown of OLD, which returns as its standby
stop "$1" fast
pg_ctl -D "data$2" -sw promote
echo "primary_conninfo = 'host=$PWD/socket$2 user=postgres'" >>"data$1/postgresql.auto.conf"
touch "data$1/standby.signal"
start "$1"
END
cat >bin/tell-haproxy <<'END'
#!/usr/bin/env python3
# tell-haproxy COMMAND, such as: disable server pg/s1; enable server pg/s2
import socket, sys
with socket.socket(socket.AF_UNIX) as control:
    control.connect("haproxy.socket")
    control.sendall(sys.argv[1].encode() + b"\n")
    sys.exit(control.makefile().read().strip() or 0)
END
cat >bin/freeze <<'END'
#!/bin/sh -e
postmaster=$(head -1 data1/postmaster.pid)
kill -STOP "$postmaster"
pkill -STOP -P "$postmaster"
END
chmod a+rx bin/*

# Round robin over pg/s1 and pg/s2, which begins disabled. Sets $proxy, its URL.
new_haproxy() { # [LINE...]
    cat >haproxy.cfg <<END
global
    stats socket $work/haproxy.socket level admin
listen pg
    bind 127.0.0.1:5000
    timeout connect 4s
    timeout client 30m
    timeout server 30m
    server s1 127.0.0.1:5432
    server s2 127.0.0.2:5432 disabled
$(printf '%s\n' "$@")
END
    "${user[@]}" /usr/sbin/haproxy -q -f haproxy.cfg &
    proxy=postgres://app:$password@127.0.0.1:5000/app
    until_ok 10 reachable "$proxy"
}

# Inserts on a new connection, about 8 times a second. Each line of the file `truth` has the start
# and the end of an attempt in seconds, then "ok" or the error. Sets $application, its PID.
start_application() { # URL
    local began error
    while sleep 0.1; do
        began=$EPOCHREALTIME
        error=$(psql -XAtq "$1" -c 'INSERT INTO orders DEFAULT VALUES' 2>&1) && error=ok
        echo "$began $EPOCHREALTIME ${error//$'\n'/ }"
    done >truth &
    application=$!
}
