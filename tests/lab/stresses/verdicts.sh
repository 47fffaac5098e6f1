#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 600 s
# limit: 1500 s
# alone: it compares rates with promises
# The shipped stresses tell a good cluster from one that differs in one thing, and name that thing.
#
# usage: [BUFFERS_MB=2048] tests/lab/stresses/verdicts.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-stress-$$"
. tests/support/consumers.sh
topology=$labs/$lab/topology.yaml
runs=0

lab_with() { # LAB [SED SCRIPT]
    sed "${2-}" "topologies/lab-$1.yaml" >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
}

run() { # CODE SCENARIO [TOPOLOGY]
    expect "$1" "$ordeal" run "$2" -t "${3-$topology}" -o "$work/run-$((++runs))"
    unwrapped "$work/out" | grep -E '^(PASS|FAIL)|^ *(result|service|warning) ' | sed 's/^/table: /'
}

does_not_say() { ! grep -E "$1" <<<"$(unwrapped "$work/out")" || fail "said: $1"; }

await_event() { until_ok 150 grep -q "\"$1\"" "$work/run-$((runs + 1))/journal.ndjson"; }

case_crash() {
    lab_with quorum 's/detect: 1s/detect: 20s/' # so that the primary restarts in place
    (await_event fault.injected && sleep 3 &&
        on n1 kill -9 "$(sql n1 "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")") &
    run 1 connect-storm-fixed-rate
    wait $!
    says 'the primary crashed under postgres.connect-storm: the checkpointer on n1'
}

# The workload's table is locked for as long as the contention lasts.
case_stall() {
    local stopped
    lab_with quorum
    (await_event fault.injected && {
        echo 'BEGIN; LOCK ordeal.journal;' && await_event fault.undo &&
            echo 'SELECT extract(epoch FROM clock_timestamp() - now());'
    } | on n1 psql -XqAt -U ordeal_admin -d ordeal >"$work/locked") &
    run 1 multixact-sessions
    wait $!
    says 'nothing was committed until Ordeal ended postgres.multixact'
    # That time is rounded down to seconds.
    stopped=$(unwrapped "$work/out" | grep -om1 -P 'commits stopped for more than \K[0-9]+') || fail "no stop of commits"
    awk -v stopped="$stopped" '{ off = $1 - stopped } END { exit NR != 1 || off < -0.5 || off > 1.5 }' "$work/locked" ||
        fail "commits stopped for $stopped s, but the table was locked for $(<"$work/locked") s"
}

case_slots() {
    lab_with quorum 's/^    max_connections: .*/&\n    superuser_reserved_connections: 0/'
    run 1 connection-slots
    says 'raise superuser_reserved_connections, which is 0 on n1'
    lab_down
    lab_with quorum
    run 0 connection-slots
    says 'more were refused by a connection limit'
    does_not_say superuser_reserved_connections
}

# With the lab's own max_connections, case_slots and the profile stresses run the scenario.
case_slots_beyond_memory() {
    lab_with quorum 's/^    max_connections: .*/    max_connections: 1000/'
    printf '%s\n' 'schema: ordeal/profile-1' 'title: Slots' 'scenarios: [baseline, connection-slots]' \
        'where-possible: [connection-slots]' >"$work/slots.yaml"
    run 0 "$work/slots.yaml"
    says "^warning: max_connections does not fit the primary's memory: 1000 sessions"
    says '^connection-slots +skipped'
}

promise_logins() { # RATE: writes the topologies 5432.yaml, direct, and 6432.yaml, through the pooler
    local port
    for port in 5432 6432; do
        sed -e "s/^endpoint: .*/endpoint: { address: 10.77.0.1, port: $port }/; s/^ha: .*/ha: { manager: observe }/" \
            -e "s/logins: 200/logins: $1/" "$topology" >"$work/$port.yaml"
    done
}

served_logins() { unwrapped "$work/out" | grep -om1 -P "Served \K[0-9]+(?=[.0-9]* of $1 logins/s)"; } # OFFERED

# What half a core can serve depends on the host, so the promise is four times what it served without a pooler.
case_pooler() {
    local rate
    lab_with pooler 's/failover: 30s/&, logins: 200\/s/; s/cpu: 200%/cpu: 50%/'
    promise_logins 200
    run 1 connect-storm-fixed-rate "$work/5432.yaml"
    rate=$((4 * $(served_logins 200)))
    promise_logins $rate
    run 1 connect-storm-fixed-rate "$work/5432.yaml"
    says "of the promised $rate logins/s; .* a pooler"
    says "Served [0-9]+ of $rate logins/s, median .*; the primary's CPU was saturated"
    run 0 connect-storm-fixed-rate "$work/6432.yaml"
    [ "$(served_logins $rate)" -ge $((rate * 9 / 10)) ] || fail "the pooler served too few of $rate logins/s"
}

# Which of the two caches overflows first depends on the host, so the server's own counters tell.
case_caches() {
    local worst
    installed postgresql-17
    POSTGRES_VERSION='' lab_with quorum-17
    run 0 multixact-sessions
    worst=$(sql n1 "SELECT name FROM pg_stat_slru WHERE name LIKE 'multixact%' ORDER BY blks_read DESC LIMIT 1")
    says "the MultiXact caches \([a-z_ ]*${worst:?}_buffers[a-z_ ]*\) overflowed"
    lab_down
    POSTGRES_VERSION='' lab_with caches-17 /subtransaction_buffers/d
    run 0 multixact-sessions
    says 'the MultiXact caches held'
    does_not_say 'multixact_[a-z]*_buffers'
}

delay_commits_of_standbys() {
    local node
    for node in n1 n2 n3; do
        [ "$(sql $node 'SELECT pg_is_in_recovery()')" = t ] || continue
        sql $node 'ALTER SYSTEM SET commit_delay = 100000'
        sql $node 'ALTER SYSTEM SET commit_siblings = 0'
        sql $node 'SELECT pg_reload_conf()' >/dev/null
    done
}

case_successor() {
    lab_with quorum
    delay_commits_of_standbys
    run 0 power-loss-primary
    says 'the commit rate did not return: .* the new primary n[23] committed'
    lab_down
    lab_with quorum 's/failover: 30s/&, service: { rate: 80%, p99: 250ms, within: 15s }/'
    echo 'load: { wal-rate: 2MB/s, table-size: 32MiB }' >>"$topology"
    run 0 power-loss-primary
    says 'service +commit rate back after [0-9.]+ s; p99 back after'
    run=$work/run-$runs check_holds latency 'c["verdict"] == "pass" and "a p99 of 250 ms returned" in str(c)'
    delay_commits_of_standbys
    run 1 power-loss-primary
    says 'throughput: 80% of the commit rate did not return within the promised 15 s: .* the new primary'
}

case_buffers() { # MB; 8192 needs 10 GiB of memory and disk
    lab_with quorum "/name: n1/{s/memory: 768MiB, swap: 512MiB/memory: $(($1 + 512))MiB, swap: 4GiB/
        n; s/data: 2GiB/data: $(($1 + 2048))MiB/}"
    sed -i 's/^ha: {/& rebuild-time: 2m,/' "$topology" # the preflight asks for it with this much data
    sql n1 'CREATE EXTENSION pg_prewarm; CREATE UNLOGGED TABLE used (a int, b text) WITH (fillfactor = 10, autovacuum_enabled = off)'
    sql n1 "INSERT INTO used SELECT g, repeat('x', 800) FROM generate_series(1, 128 * $1) AS g"
    sql n1 "ALTER SYSTEM SET shared_buffers = '$1MB'"
    expect 0 "$ordeal" inject postgres.restart -t "$topology" --target n1
    sql n1 "SELECT pg_prewarm('used')" >/dev/null
    run 0 memory-to-swap
    says 'result .* into swap'
}

run_cases crash stall slots slots-beyond-memory pooler caches successor buffers:128 "buffers:${BUFFERS_MB-2048}" -- "${@:2}"
