#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 50 s
# A rolling restart leaves out a delayed standby, and says so.
. tests/support/lab.sh "$1" "t-rolling-$$"

sed 's/^nodes:/&\n  - { name: n4, zone: d, roles: [database], volumes: { system: 384MiB, data: 1GiB } }/' \
    topologies/lab-quorum.yaml | sed '/name: n4/{h;d}; /name: c1/{x;G}' >"$work/lab.yaml"
lab_up -t "$work/lab.yaml"
topology=$labs/$lab/topology.yaml
for node in n1 n2 n3; do
    sql $node "ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 ($(printf '%s\n' n1 n2 n3 | grep -v $node | paste -sd,))'"
    sql $node 'SELECT pg_reload_conf()' >/dev/null
done
sql n4 "ALTER SYSTEM SET recovery_min_apply_delay = '1h'"
sql n4 'SELECT pg_reload_conf()' >/dev/null
started=$(sql n4 'SELECT pg_postmaster_start_time()')

expect 0 "$ordeal" plan rolling-restart -t "$topology"
says 'delayed, and is left out'
expect 0 "$ordeal" run rolling-restart -t "$topology" -o "$work/run"
says 'standbys.3 .*delayed'
[ "$(sql n4 'SELECT pg_postmaster_start_time()')" = "$started" ] || fail "the delayed standby was restarted"
