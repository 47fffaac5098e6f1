#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 15 s
# The agent of a client node dies, with a storm under way from there: within the lease and a second no session of it is
# left on the server.
. tests/support/lab.sh "$1" "t-storm-$$"

agent_of() { on "$1" ps -eo pid,args | awk '$2 ~ /ordeald$/ && $3 == "--agent" { print $1; exit }'; }
sessions() { sql n1 "SELECT count(*) FROM pg_stat_activity WHERE application_name LIKE 'ordeal inject%'"; }
many() { [ "$(sessions)" -ge 10 ]; }

lab_up
topology=$labs/$lab/topology.yaml
"$ordeal" inject postgres.connect-storm -t "$topology" --target node=c1 --with kind=in-transaction --with clients=10 \
    --for 60s >"$work/held" 2>&1 &
injecting=$!
until_ok 20 many
on c1 kill -9 "$(agent_of c1)"
killed=$(date +%s%N)
while [ "$(sessions)" -gt 0 ]; do
    [ $(($(date +%s%N) - killed)) -lt 6000000000 ] || fail "sessions are left after the lease and a second"
done
echo "no session $((($(date +%s%N) - killed) / 1000000)) ms after the death of the agent"
kill -INT "$injecting" 2>/dev/null || true # it would wait for its minute
wait "$injecting" || true
