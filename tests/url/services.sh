#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 400 s
# What a service may do instead of one prompt promotion: restart, move its disk, switch by logical
# replication, switch back, or never return.    usage: services.sh BUILD [CASE]
. tests/support/url_cases.sh "$1" restart empty older-disk twice logical unsettled -- "${@:2}"

cat >bin/move <<'END'
#!/bin/sh -e
# move OLD NEW [SECONDS]: a switchover behind HAProxy, with that much more of an outage
tell-haproxy "disable server pg/s$1"
switchover "$1" "$2"
sleep "${3-0}"
tell-haproxy "enable server pg/s$2"
END
cat >bin/repoint <<'END'
#!/bin/sh -e
# repoint N [COMMAND]: PgBouncer pauses for the command, and then leads to that server
tell() { psql -Xq "postgres://app:correct-horse@127.0.0.1:6432/pgbouncer" -c "$1"; }
tell PAUSE
sh -ec "${2-}"
sed -i "s/^app = .*/app = host=127.0.0.$1/" pgbouncer.ini
tell RELOAD
tell RESUME
END
chmod a+rx bin/*

never_says() { ! unwrapped out | grep -E "$1" || fail "said: $1"; }
timeline() { admin "$1" 'SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)::int'; }
on_request() { { until test -e requested; do sleep 0.1; done; as_user sh -ec "$1"; } >service.log 2>&1 & }

# The longest outage lies between what the application's failures and its successes show.
agrees_with_application() {
    local least most
    kill "$application"
    read -r least most < <(awk '$3 != "ok" { if (!first) first = $2; last = $1; next }
        ok && $2 - ok > most { most = $2 - ok }
        first && last - first > least { least = last - first }
        { ok = $1; first = 0 } END { print least * 1000, most * 1000 }' truth)
    holds "0 < $least <= f['outage_ms'] + f['resolution_ms'] and f['outage_ms'] - f['resolution_ms'] <= $most"
    echo "table: ${run##*/}: application $least to $most ms;$(report_of "$run" | grep '^  outage' | tail -n 1)"
}

# As a recreated pod, the primary returns with its disk at another address.
case_restart() {
    new_pair
    pod() { echo "failover=stop 1; pg_ctl -D data1 -swl log1 -o '-h 127.0.0.$1 -k $work/socket1' start; point $1"; }
    url_run 2 pod failover --url "$url" --action "$(pod 3)"
    says '^INCONCLUSIVE +failover-time: no standby was promoted.*--moves-disk'
    never_says 'failed over|keeps the run.s schema'
    holds "not f['happened']"
    admin 1 'REVOKE ALL ON pg_stat_replication FROM public'
    url_run 2 hidden failover --url "$url" --action "$(pod 6)"
    says 'failover-time: no standby was promoted'
    url_run 0 declared failover --url "$url" --action "$(pod 4)" --moves-disk
    says 'response +no standby was promoted'
    admin 1 'CREATE ROLE rds_superuser' # a stand-in for RDS with a read replica
    url_run 0 known failover --url "$url" --action "$(pod 5)"
    never_says 'failed over'
    [ "$(timeline 1)$(admin 2 'SELECT pg_is_in_recovery()')" = 1t ] || fail "there was a promotion"
}

new_publisher() {
    new_server 1
    admin 1 'ALTER SYSTEM SET wal_level = logical'
    as_user sh -c 'stop 1 fast; start 1'
    new_server 2
    for n in 1 2; do admin $n 'CREATE TABLE orders (id serial)' 'ALTER TABLE orders OWNER TO app'; done
    admin 1 'CREATE PUBLICATION orders FOR TABLE orders'
    admin 2 "CREATE SUBSCRIPTION orders CONNECTION 'host=$work/socket1 user=postgres dbname=app' PUBLICATION orders" 2>/dev/null
    new_pgbouncer host=127.0.0.1 'pool_mode = transaction'
}

all_arrived() { [ "$(admin 2 'SELECT count(*) FROM orders')" -ge "$(grep -c ' ok$' truth)" ]; }

case_logical() {
    switch() { # NAME COMMAND
        url_run 2 "$1" failover --url "$pooler" --max-outage 1s --action "failover=repoint 2 \"$2\""
        says "^INCONCLUSIVE +durability: .*by logical replication, which did not carry Ordeal's tables"
        never_says '[1-9][0-9]* lost|until the load ended'
        says "keeps the run's schema"
        [ "$(schemas 1)" = 1 ] || fail "the former primary has no schema"
        admin 1 "$(unwrapped out | grep -o 'DROP SCHEMA [a-z0-9_]* CASCADE')" 2>/dev/null
        [ "$(schemas 1)$(schemas 2)" = 00 ] || fail "a schema stays"
        as_user repoint 1
    }
    new_publisher
    start_application "$pooler"
    switch subscribed true
    kill "$application"
    ! grep -v ' ok$' truth || fail "a write of the application has failed"
    until_ok 10 all_arrived
    switch unsubscribed "admin 2 'DROP SUBSCRIPTION orders'"
}

# The primary loses its volume, and starts anew. That it had a subscriber excuses nothing.
case_empty() {
    new_publisher
    new_server 3
    as_user stop 3 fast
    url_run 1 empty failover --url "$pooler" --max-outage 1s --action "failover=repoint 3 'stop 1; start 3'"
    says '^FAIL +durability: lost .*is another cluster'
    holds "r['ledger']['lost'] == r['ledger']['acked'] > 0"
}

# The copy is older than the run, and the WAL functions are refused. Then that server never returns.
case_older_disk() {
    new_server 1
    as_user point 1
    admin 1 "REVOKE EXECUTE ON FUNCTION pg_current_wal_lsn, pg_current_wal_insert_lsn, pg_current_wal_flush_lsn,
        pg_walfile_name, pg_last_wal_replay_lsn, pg_control_checkpoint, pg_control_system FROM PUBLIC"
    expect 0 as_user pg_basebackup -h "$work/socket1" -U postgres -D data2 -N -c fast
    as_user start 2
    url_run 1 older failover --url "$url" --max-outage 2s --action 'failover=stop 1; point 2'
    holds "r['ledger']['lost'] == r['ledger']['acked'] > 0"

    url_run 2 gone failover --url "$url" --max-outage 2s --action 'failover=stop 2'
    says '^INCONCLUSIVE .*commits were not verified'
    says 'DROP SCHEMA ordeal_run_[0-9a-f]+ CASCADE'
}

case_twice() {
    new_pair
    new_haproxy
    start_application "$proxy"
    on_request 'move 1 2; sleep 10; move 2 1 8'
    run=$work/twice
    expect 1 as_user ordeal run failover --url "$proxy" --max-outage 5s --action 'failover=touch requested' -y -o "$run"
    says '^FAIL +failover-time: .*exceeds the limit'
    says 'watched +[0-9.]+ s after the last action'
    python3 -c 'import json, sys
watched = json.load(sys.stdin)
sys.exit(watched["ms"] < 48000)' < <(grep action.watched "$run/journal.ndjson") || fail "the watch did not start again"
    [ "$(timeline 1)" = 3 ] || fail "there were not two promotions"
    agrees_with_application
}

case_unsettled() {
    new_pair
    new_haproxy
    on_request 'move 1 2; sleep 7; move 2 1'
    url_run 0 unsettled failover --url "$proxy" --action 'failover=touch requested' --watch-for 15s --watch-limit 15s
    says 'had not settled at --watch-limit'
    expect 4 as_user ordeal run failover --url "$proxy" --watch-for 0s </dev/null
    expect 64 as_user ordeal run failover --url "$proxy" --watch-for soon
}

"$case"
