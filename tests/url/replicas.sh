#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 150 s
# Streaming replication behind a connection string: several hosts, members, lost commits, two
# writers; and `watch` and `gameday`.
# The soak has an allowed loss, two writers at the endpoint, the write rate of `watch`,
# `compare-servers`, and a former primary that stays reachable.
. tests/support/url_cases.sh "$1" failovers watch + allowed-loss two-writers write-rate compare fenced -- "${@:2}"

both="host=127.0.0.3,127.0.0.2 user=app password=$password"
lose() { echo "failover=stop $2; sleep 1; stop $1; start $2; pg_ctl -D data$2 promote"; } # FROM TO

case_failovers() {
    new_server 2
    new_standby 3 2
    cat >topology.yaml <<END
schema: ordeal/topology-1
name: pair
promise: { failover: 20s }
connection: { url: "$both", members: [127.0.0.2, "127.0.0.3:5432"] }
actions: [{ name: switchover, run: [sh, -c, "stop 2 fast && pg_ctl -D data3 promote"] }]
END
    url_run 0 hosts switchover -t topology.yaml
    says 'server 1 \(127.0.0.2:5432, timeline 1\), then server 2 \(127.0.0.3:5432, timeline 2\)'
    says 'one writer at a time among the members'
    says 'connected standbys: 1 at the start, 0 at the end'

    new_standby 2 3
    url_run 2 restart failover -t topology.yaml --action 'failover=stop 3; start 3'
    says '^INCONCLUSIVE .*the primary only restarted'
    as_user stop 2

    new_standby 2 3
    url_run 1 lost failover --url "$both" --action "$(lose 3 2)"
    says '^FAIL +durability: lost .*synchronous_standby_names was empty'

    # The endpoint never leads to the second writer.
    as_user point 2
    new_standby 3 2
    url_run 1 hidden failover --url "$url" --member 127.0.0.2 --member 127.0.0.3 --wait-for-failover 3s \
        --action 'failover=pg_ctl -D data3 promote'
    says '^FAIL +single-writer: two writers'

    expect 0 as_user ordeal report hosts --baseline hosts --format markdown
    ! grep -r "$password" hosts out err || fail "the password is shown"
}

case_watch() {
    new_server 2
    as_user point 2
    cat >bin/down <<'END'
#!/bin/sh -e
began=$(date +%s%3N)
stop 2
sleep "$1"
start 2
admin 2 'SELECT txid_current()' >/dev/null
echo "${1}000 $(($(date +%s%3N) - began))" >>downtimes
sleep 2
END
    chmod a+rx bin/down
    "${user[@]}" ordeal watch "$url" --yes -o watched >watch.out 2>watch.err &
    watch=$!
    until_ok 30 in_method watched
    as_user sh -c 'down 2; down 4'
    url_run 1 beside failover --url "$url" --action 'failover=down 6' --max-outage 5s
    says '^FAIL +failover-time: .*exceeds the limit'
    nothing_lost "$run"
    kill -INT "$watch"
    wait "$watch" || fail "watch: $(cat watch.err watch.out)"
    sed -n 's/^  outage/table: watch:/p' watch.out
    # Each lies between the time in which the server was certainly down, and that in which it may have been.
    grep -oP '^  outage +writes unavailable for \K.* s(?= at)' watch.out | paste - downtimes |
        awk '$1 * 1000 >= $6 && ($1 - $4) * 1000 <= $7 { right++ } END { exit right != 3 || NR != 3 }' ||
        fail "not the three outages: $(cat downtimes watch.out)"
    nothing_lost watched

    expect 0 as_user ordeal gameday failover --watch-for 0s --url "$url" --action 'failover=stop 2; start 2' < <(printf 'y\ngo\ngo\n')
    says '^PASS'
    ! grep -r "$password" runs out err || fail "the password is shown"
}

case_allowed_loss() {
    new_server 2
    new_standby 3 2
    url_run 0 allowed failover --url "$both" --action "$(lose 2 3)" --durability local
    holds "r['ledger']['lost'] > 50"
}

# Old connections stay with the old primary, while new ones reach the other.
case_two_writers() {
    new_server 2
    new_standby 3 2
    as_user point 2
    url_run 1 in-turn failover --url "$url" --wait-for-failover 5s --action 'failover=pg_ctl -D data3 promote; point 3'
    ! grep -q 'no failover began' "$run/journal.ndjson" || fail "the run did not notice the second writer in time"
    says '^FAIL +single-writer: two writers .*server 1 .* while server 2'
}

case_write_rate() {
    new_server 2
    as_user point 2
    admin 2 'ALTER SYSTEM SET log_statement = mod' 'SELECT FROM pg_reload_conf()'
    for members in '' '--member 127.0.0.2'; do
        : >log2
        # shellcheck disable=SC2086
        expect 0 as_user ordeal watch "$url" --yes --for 5s $members
        most=$(grep -a 'INSERT INTO' log2 | cut -c-19 | uniq -c | sort -n | awk 'END { print $1 }')
        ((most >= 5 && most <= 10)) || fail "watch $members wrote $most times in a second"
    done
}

case_compare() {
    new_server 2
    as_user point 2
    new_server 3
    expect 2 as_user ordeal compare-servers "$url" "host=127.0.0.3 user=app password=$password" \
        --with connect-latency --rounds 1 --yes
    says 'round-1.p50'
    ! grep -r "$password" runs out err || fail "the password is shown"
}

# The first host stays up as a former primary that is read-only.
case_fenced() {
    new_server 3
    new_standby 2 3
    cat >bin/fence <<'END'
#!/bin/sh -e
admin 3 'ALTER SYSTEM SET default_transaction_read_only = on'
stop 3 fast
pg_ctl -D data2 promote
start 3
END
    chmod a+rx bin/fence
    url_run 0 fenced failover --url "$both" --action failover=fence
    [ "$(schemas 2)" = 0 ] || fail "the schema is left on the primary"
}

"$case"
