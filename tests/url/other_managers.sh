#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 110 s
# Failovers by Debian's repmgr and pg_auto_failover. Ordeal knows neither.
#
# usage: tests/url/other_managers.sh BUILD [timed]
#
# With `timed`, the managers keep their default timing, and an independent client must see the same
# outages. That is the method of docs/measurements.md, and needs an idle host.
. tests/support/environment.sh
[ $$ -eq 1 ] || with_proxies make --silent managers || exit
. tests/support/url.sh "$1"
client_table='CREATE TABLE independent(); GRANT INSERT ON independent TO app'
timed=${2-}

fails_over() { # URL NAME ARGUMENT...
    if [ -n "$timed" ]; then
        beside_client "$@"
    else
        url_run 0 "${@:2}" --url "$1"
        holds "f['happened'] and f['outage_ms'] > 0"
        nothing_lost "$run"
    fi
}

new_server 2
sed -i '1i host all,replication repmgr all trust' data2/pg_hba.conf
admin 2 "$client_table" 'CREATE USER repmgr SUPERUSER' 'CREATE DATABASE repmgr' \
    'ALTER SYSTEM SET shared_preload_libraries = repmgr'
as_user sh -c 'stop 2 fast; start 2'
for n in 2 3; do
    printf '%s\n' "node_id=$n" "node_name='n$n'" "conninfo='host=127.0.0.$n user=repmgr'" "failover='automatic'" \
        "data_directory='$work/data$n'" "promote_command='repmgr -f $work/n$n.conf standby promote'" \
        "follow_command='repmgr -f $work/n$n.conf standby follow'" >"n$n.conf"
    [ -n "$timed" ] || echo reconnect_interval=1 >>"n$n.conf" # by default, repmgrd tries for a minute
done
expect 0 as_user repmgr -f n2.conf primary register
expect 0 as_user repmgr -f n3.conf -h 127.0.0.2 -U repmgr -d repmgr standby clone --fast-checkpoint
as_user start 3
expect 0 as_user repmgr -f n3.conf standby register --wait-sync
as_user repmgrd -f n3.conf --daemonize=false --no-pid-file >repmgrd.log 2>&1 &
until_ok 30 grep -q 'monitoring connection to upstream' repmgrd.log
fails_over "postgres://app:$password@127.0.0.2,127.0.0.3/app?target_session_attrs=read-write" repmgr \
    failover --action 'failover=stop 2 fast'
says 'then server 2 \(127.0.0.3:5432, timeline 2\)'

autoctl() { # NAME KIND PORT OPTION...
    as_user XDG_RUNTIME_DIR="$work" PG_REGRESS_SOCK_DIR= PGHOST=localhost pg_autoctl create "$2" \
        --pgdata "$work/$1" --pgport "$3" --pgctl "$pg_bin/pg_ctl" --hostname 127.0.0.1 --auth trust \
        --no-ssl --run "${@:4}" >"$1.log" 2>&1 &
}
monitor=postgres://autoctl_node@127.0.0.1:6000/pg_auto_failover
states_are() {
    tail -n 5 auto*.log
    [ "$(psql -XAt "$monitor" -c "SELECT array_agg(reportedstate ORDER BY nodeid) || '{}' FROM pgautofailover.node")" = "$1" ]
}
autoctl auto0 monitor 6000
until_ok 60 states_are '{}'
autoctl auto1 postgres 6001 --monitor "$monitor" --dbname app
until_ok 60 states_are '{single}'
psql -Xq postgres://nobody@127.0.0.1:6001/app -c "CREATE USER app; GRANT CREATE ON DATABASE app TO app; $client_table" -c CHECKPOINT
autoctl auto2 postgres 6002 --monitor "$monitor" --dbname app
until_ok 90 states_are '{primary,secondary}'
fails_over 'postgres://app@127.0.0.1:6001,127.0.0.1:6002/app?target_session_attrs=read-write' pg_auto_failover \
    failover --action "failover=pg_autoctl perform failover --monitor $monitor"
says 'then server [0-9] \(127.0.0.1:6002, timeline 2\)'
