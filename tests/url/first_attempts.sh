#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 190 s
# Writes that keep failing or hanging behind HAProxy and PgBouncer, beside an independent client.
# The soak has a stale pool, more hangs, a distant server, and stand-ins for Aurora and RDS Proxy.
# usage: first_attempts.sh BUILD [CASE...]
. tests/support/url_cases.sh "$1" clean rotation mixed-pool frozen + stale-pool frozen-closed \
    distant-rotation silent-host forwarding pinning -- "${@:2}"

move='tell-haproxy "disable server pg/s1; enable server pg/s2"'
attempts='f["first_attempts"]'
all_answered() { holds "not ${attempts}['periods'] and ${attempts}['hanging_sessions'] == 0"; }
pool_before_proxy() {
    new_haproxy
    new_pgbouncer 'host=127.0.0.1 port=5000' 'pool_mode = transaction' 'logfile = pool.log' "$@"
}
no_eviction() { ! grep -E 'client disconnect while server was not ready|unclean server' pool.log || fail "Ordeal repaired the pool"; }
has_lines() { [ "$(wc -l <truth)" -ge "$1" ]; }

# The independent client still fails after the run, and as often as Ordeal says.
same_share() { # SHARE-IN-RESULT PERCENTAGE-POINTS
    local percent
    until_ok 120 has_lines $(($(wc -l <truth) + 50))
    kill "$application"
    percent=$((2 * $(tail -50 truth | grep -c read-only))) || true
    echo "table: ${run##*/}: psql fails in $percent%; $(grep -m1 -oE '[0-9]+% of writes on [^)]*\)' out)"
    holds "$percent > 0 and abs(100 * $1['failed'] / $1['attempts'] - $percent) <= $2"
    grep -q 'cannot execute INSERT in a read-only transaction (SQLSTATE 25006)' "$run/report.html" ||
        fail "the report lacks the server's error"
}

case_clean() {
    url_run 0 hosts failover --url "postgres://app:$password@127.0.0.1,127.0.0.2/app" --action 'failover=switchover 1 2'
    says 'warning .*this host list may connect to a standby'
    all_answered
    ! grep 'keep succeeding' "$run/journal.ndjson" || fail "a healthy run was prolonged"
}

case_rotation() {
    new_haproxy
    start_application "$proxy"
    url_run 1 rotation failover --url "$proxy" --action 'failover=switchover 1 2; tell-haproxy "enable server pg/s2"'
    says '^FAIL +failover-time: [0-9]+% of writes on new connections'
    same_share "${attempts}['last'][0]" 35
    nothing_lost "$run"
}

# At a round trip of 150 ms, Ordeal logs in only about three times in 10 s.
case_distant_rotation() {
    new_haproxy
    python3 "$OLDPWD/tests/support/delay_proxy.py" 5001 5000 75 &
    until_ok 10 reachable "${proxy/5000/5001}"
    expect 1 as_user ordeal run failover --url "${proxy/5000/5001}" --watch-for 60s --yes -o distant \
        --action 'failover=switchover 1 2; tell-haproxy "enable server pg/s2"'
    says '^FAIL +failover-time: [0-9]+% of writes on new connections'
}

# hold N: N sessions at once, so that the pool has that many server connections
cat >bin/hold <<END
#!/bin/sh
seq "\$1" | xargs -P "\$1" -I{} psql -XAtq postgres://app:$password@127.0.0.1:6432/app -c "SELECT pg_sleep(1)"
END
chmod a+rx bin/hold

# The pool grows once the address has moved, so that stale connections cannot have filled it.
case_mixed_pool() {
    pool_before_proxy 'server_round_robin = 1' 'server_login_retry = 1' 'default_pool_size = 6'
    start_application "$pooler"
    url_run 1 mixed failover --url "$pooler" --action "failover=switchover 1 2; sleep 2; hold 6; $move
        psql -X ${pooler%/*}/pgbouncer -c 'SET default_pool_size = 15'; hold 15"
    same_share "${attempts}['last'][1]" 20
    no_eviction
    nothing_lost "$run"
}

# No connection leads to the primary, so the commits cannot be verified.
case_stale_pool() {
    pool_before_proxy 'server_login_retry = 1'
    start_application "$pooler"
    url_run 1 stale failover --url "$pooler" --max-outage 5s --action "failover=switchover 1 2; sleep 2; hold 25; $move"
    holds "[c['verdict'] for c in r['checks'] if c['name'] == 'failover-time'] == ['fail']"
    same_share "${attempts}['periods'][-1]" 5
    no_eviction
}

promote='sleep 2; pg_ctl -D data2 -sw promote'
open_session() { # URL; sets $session, its PID
    echo 'INSERT INTO orders DEFAULT VALUES \watch 0.1' | psql -XAtq "$1" >/dev/null 2>&1 &
    session=$!
}

case_frozen() {
    new_haproxy
    open_session "$proxy"
    url_run 0 frozen failover --url "$proxy" --watch-for 10s --action "failover=freeze; $promote; $move"
    kill -0 "$session" || fail "psql got an answer"
    says "[2-8] sessions got neither an answer nor a close: set HAProxy's on-marked-down"
}

# The sessions are closed after Ordeal's own timeout, but before writes return.
case_frozen_closed() {
    new_haproxy
    open_session "$proxy"
    url_run 0 closed failover --url "$proxy" \
        --action "failover=freeze; sleep 5; $promote; $move; tell-haproxy 'shutdown sessions server pg/s1'"
    ! kill -0 "$session" 2>/dev/null || fail "psql still waits"
    all_answered
}

case_silent_host() {
    open_session "$url"
    { until_ok 60 test -e cut && nft 'add table ip t; add chain ip t c { type filter hook input priority 0; };
        add rule ip t c ip daddr 127.0.0.1 tcp dport 5432 drop'; } &
    url_run 0 silent failover --url "$url" --action "failover=touch cut; sleep 1; $promote; point 2"
    kill -0 "$session" || fail "psql got an answer"
    says '[2-8] sessions got neither an answer nor a close from a host that went silent'
}

# STAND-IN for Aurora's write forwarding.
case_forwarding() {
    "$OLDPWD/tests/doubles/forwarding-standby" 127.0.0.3 127.0.0.1 &
    until_ok 10 psql -XAtq "${url/db.test/127.0.0.3}" -c 'INSERT INTO orders DEFAULT VALUES'
    run=$work/forwarding
    expect 0 as_user ordeal watch "$url" --member 127.0.0.1 --member 127.0.0.3 --for 3s --yes -o "$run"
    holds "r['ledger']['rejected_by_standbys'] > 0"
}

# STAND-IN for RDS Proxy: its documented causes of pinning, in the statements that pass PgBouncer.
case_pinning() {
    admin 1 'ALTER SYSTEM SET log_statement = "all"' "ALTER SYSTEM SET log_line_prefix = '%a '" \
        'SELECT pg_reload_conf()' >/dev/null
    new_pgbouncer host=127.0.0.1 'pool_mode = transaction'
    expect 0 as_user ordeal watch "$pooler" --for 2s --yes -o pinning
    grep '^ordeal-load .*statement: ' log1 >statements
    ! grep -m1 set_config statements || fail "set_config() pins a session"
    ! grep 'SET LOCAL' statements | grep -v 'BEGIN;SET LOCAL' || fail "so does SET LOCAL without BEGIN"
}

new_pair
"$case"
