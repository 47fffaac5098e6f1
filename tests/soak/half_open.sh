#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Clients and primary lose each other without a word. A session whose client is gone gives its locks back while the
# network is still silent, because the server asks for a sign of life (tcp_keepalives_*); one that does not ask keeps them.
. tests/support/lab.sh "$1" "t-half-$$"
run=$work/run

# A client on c1 that takes an advisory lock and thinks: its session is idle in a transaction. Its statements come
# through a pipe that stays open.
holder() { # KEY [SETTING]
    local pipe=$work/holder-$1
    mkfifo "$pipe"
    on c1 sh -c 'PGPASSWORD=$(cat /var/lib/ordeal/secrets/load.pass) exec psql -XAtq "$1"' - \
        "host=10.77.0.1 user=ordeal_load dbname=ordeal keepalives=0" <"$pipe" >"$work/holder-$1.out" 2>&1 &
    exec {holding[$1]}>"$pipe"
    echo "${2-} BEGIN; SELECT pg_advisory_xact_lock($1);" >&"${holding[$1]}"
}
locks() { sql n1 "SELECT string_agg(objid::text, ' ' ORDER BY objid) FROM pg_locks WHERE locktype = 'advisory' AND granted"; }
locked() { [ "$(locks)" = "$1" ]; }
ended_ms() { echo $((($(date +%s%N) - start) / 1000000)); }

# The shipped scenario allows the whole promise. On this lab, writes must return within 10 s.
sed 's/failover-time: { max: promise }/failover-time: { max: 10s }/' scenarios/half-open-clients.yaml >"$work/half-open.yaml"
grep -q 'failover-time: { max: 10s }' "$work/half-open.yaml" || fail "the scenario's limit was not replaced"

lab_up
topology=$labs/$lab/topology.yaml
declare -A holding
"$ordeal" run "$work/half-open.yaml" -t "$topology" -o "$run" >"$run.out" 2>"$run.err" &
pid=$!
until_ok 60 grep -qs '"phase":"baseline"' "$run/journal.ndjson"
holder 1
holder 2 "SET tcp_keepalives_idle = 7200;"
until_ok 10 locked "1 2"
until_ok 30 grep -qs '"event":"fault.injected"' "$run/journal.ndjson"
start=$(date +%s%N)
until_ok 20 locked 2
took=$(ended_ms)
! grep -q '"event":"fault.undone"' "$run/journal.ndjson" || fail "the lock was held until the network was back"
echo "table: a session without its client gave its lock back after $took ms, one that does not ask for it kept it"
status=0
wait "$pid" || status=$?
[ "$status" -eq 0 ] || { cat "$run.out" "$run.err"; fail "exit $status"; }
locked 2 || fail "the client that is still there has lost its lock: $(locks)"
exec {holding[1]}>&- {holding[2]}>&-
