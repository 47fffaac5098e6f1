#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 150 s
# Streaming replication behind a connection string: several hosts, members, lost commits, two
# writers; and `watch`, `gameday` and `compare-servers`.
# EXTENT=full: also an allowed loss, two writers at the endpoint, the write rate of `watch`,
# `compare-servers`, and former primaries that stay reachable.
. tests/support/url.sh "$1"

new_server 2
new_standby 3 2
both="host=127.0.0.3,127.0.0.2 user=app password=$password"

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

lose() { echo "failover=stop $2; sleep 1; stop $1; start $2; pg_ctl -D data$2 promote"; } # FROM TO
new_standby 2 3
url_run 1 lost failover --url "$both" --action "$(lose 3 2)"
says '^FAIL +durability: lost .*synchronous_standby_names was empty'
if in_full; then
    new_standby 3 2
    url_run 0 allowed failover --url "$both" --action "$(lose 2 3)" --durability local
    holds "r['ledger']['lost'] > 50"

    # Old connections stay with the old primary, while new ones reach the other.
    new_standby 2 3
    as_user point 3
    url_run 1 in-turn failover --url "$url" --wait-for-failover 5s --action 'failover=pg_ctl -D data2 promote; point 2'
    ! grep -q 'no failover began' "$run/journal.ndjson" || fail "the run did not notice the second writer in time"
    says '^FAIL +single-writer: two writers .*server 1 .* while server 2'
    as_user stop 3
fi

# The endpoint never leads to the second writer.
as_user point 2
new_standby 3 2
url_run 1 hidden failover --url "$url" --member 127.0.0.2 --member 127.0.0.3 --wait-for-failover 3s \
    --action 'failover=pg_ctl -D data3 promote'
says '^FAIL +single-writer: two writers'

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
expect 0 as_user ordeal report hosts --baseline hosts --format markdown
! grep -r "$password" runs hosts out err || fail "the password is shown"
in_full || exit 0

admin 2 'ALTER SYSTEM SET log_statement = mod' 'SELECT FROM pg_reload_conf()'
for members in '' '--member 127.0.0.2'; do
    : >log2
    # shellcheck disable=SC2086
    expect 0 as_user ordeal watch "$url" --yes --for 5s $members
    most=$(grep -a 'INSERT INTO' log2 | cut -c-19 | uniq -c | sort -n | awk 'END { print $1 }')
    ((most >= 5 && most <= 10)) || fail "watch $members wrote $most times in a second"
done
admin 2 'ALTER SYSTEM RESET log_statement' 'SELECT FROM pg_reload_conf()'

expect 2 as_user ordeal compare-servers "$url" "host=127.0.0.3 user=app password=$password" \
    --with connect-latency --rounds 1 --yes
says 'round-1.p50'
! grep -r "$password" runs hosts out err || fail "the password is shown"

as_user sh -c 'stop 2; stop 3; rm -r data3'
new_server 3
new_standby 2 3

# The first host stays up as a former primary that is read-only.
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
as_user stop 3

# After the switchover, every other connection reaches a standby.
cat >haproxy.cfg <<END
listen alternating
  bind 127.0.0.4:5432
  server new 127.0.0.3:5432
  server old 127.0.0.2:5432
END
as_user /usr/sbin/haproxy -q -D -f haproxy.cfg
new_standby 3 2
as_user point 2
url_run 1 alternating failover --url "$url" \
    --action 'failover=stop 2 fast; pg_ctl -D data3 promote; touch data2/standby.signal; start 2; point 4'
says "of writes on new connections .* still failed"
nothing_lost "$run"
