#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 55 s
# alone: it limits the time of a login
# Ordeal leaves room in a pool that the application uses.
# The soak has a limit on clients, a PgBouncer that is full or nearly so from the start, and an aborted run.
. tests/support/environment.sh
[ $$ -eq 1 ] || with_proxies make --silent pgpool || exit
. tests/support/url_cases.sh "$1" half-full fills-up pgpool + nearly-full client-limit full aborted -- "${@:2}"

sessions() { admin 1 "SELECT count(*) FROM pg_stat_activity WHERE $1"; } # CONDITION
held=0
all_held() { [ "$(sessions "wait_event = 'PgSleep'")" = $held ]; }
occupy() { # COUNT URL
    for _ in $(seq "$1"); do psql -X "$2" -c '/*NO LOAD BALANCE*/SELECT pg_sleep(600)' &>/dev/null & done
    held=$((held + $1))
    until_ok 20 all_held
}

beside_application() { # URL
    start_application "$1"
    url_run 0 run short.yaml --url "$1"
    application_was_served
    holds "(f['outage_ms'] or 0) < 2000"
}

case_half_full() {
    new_pgbouncer host=127.0.0.1
    occupy 10 "$pooler"
    beside_application "$pooler"
    says 'behind a pooler'
    no_warning
}

case_nearly_full() {
    new_pgbouncer host=127.0.0.1
    occupy 19 "$pooler"
    beside_application "$pooler"
    says 'gave its connections back'
}

case_fills_up() {
    new_pgbouncer host=127.0.0.1
    occupy 10 "$pooler"
    start_application "$pooler"
    start_watch run "$pooler"
    occupy 8 "$pooler"
    until_ok 5 grep -q yielded run/journal.ndjson
    sleep 3
    interrupt 0
    application_was_served
    says 'gave its connections back'
}

case_client_limit() {
    new_pgbouncer host=127.0.0.1 'max_client_conn = 12' 'pool_mode = transaction'
    start_watch run "$pooler"
    until grep -q yielded run/journal.ndjson; do
        psql -X "$pooler" -c 'SELECT pg_sleep(600)' &>/dev/null &
        sleep 1
        [ $((held += 1)) -lt 20 ] || fail "Ordeal keeps its connections"
    done
    until_ok 2 reachable "$pooler"
    admin 1 "SELECT FROM pg_stat_activity, pg_cancel_backend(CASE wait_event WHEN 'PgSleep' THEN pid END)"
    interrupt 0
}

# All reads would go to a standby that replays nothing.
case_pgpool() {
    new_pgpool 'num_init_children = 8' 'backend_weight0 = 0' 'allow_sql_comments = on'
    admin 2 'SELECT FROM pg_wal_replay_pause()'
    occupy 4 "$pgpool"
    beside_application "$pgpool"
    nothing_lost "$run"
    says 'gave its connections back'
}

case_full() {
    new_pgbouncer 'host=127.0.0.1 pool_size=2'
    occupy 2 "$pooler"
    expect 4 as_user ordeal watch "$pooler" --yes
    says 'pooler that has no free server connection'
}

# The recovery waits for a login, which the server refuses.
case_aborted() {
    short_scenario '{ pause: 10m }'
    "${user[@]}" ordeal run short.yaml --url "$url" --yes -o run >out 2>err &
    orchestrator=$!
    until_ok 60 in_method run
    admin 1 'ALTER ROLE app NOLOGIN'
    kill "$orchestrator"
    no_load() { [ "$(sessions "application_name = 'ordeal-load'")" = 0 ]; }
    until_ok 3 no_load
    admin 1 'ALTER ROLE app LOGIN'
    wait "$orchestrator" || [ $? = 3 ] || fail "$(cat err out)"
    says '^ABORTED'
}

new_pair
short_scenario '{ pause: 5s }'
"$case"
