#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 150 s
# alone: it compares measured times
# Logins and a ramp of connections pass at a round trip of 80 ms, which limits the rate of their queries.
. tests/support/url.sh "$1"

new_server 1
python3 "$OLDPWD/tests/support/delay_proxy.py" 5000 5432 40 &
url=postgres://app:$password@127.0.0.1:5000/app
until_ok 10 psql -X "$url" -c ''
trip_ms=$(psql -Xq "$url" -c SELECT -c '\timing' -c SELECT | awk '/^Time/ { print int($2) }')
[ "$trip_ms" -ge 80 ] || fail "psql measures $trip_ms ms"

for name in connect-latency connection-ramp; do
    expect 0 as_user ordeal run "$name" --url "$url" --yes -o "$name"
    cat out
done
p50_us=$(grep -h questions_per_second connect-latency/journal.ndjson | grep -oP '"p50_us": ?\K\d+' | tail -n 1)
echo "table: round trip by psql $trip_ms ms, by Ordeal $((p50_us / 1000)) ms"
((p50_us >= 78000 && p50_us < 1500 * trip_ms)) || fail "that is not the round trip"
[ "$(schemas 1)" = 0 ] || fail "a schema stays"
