#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 35 s
# The node from which a stress holds a transaction open is cut off, and nobody can undo anything: the server ends it by itself.
. tests/support/lab.sh "$1" "t-gone-$$"

held() { sql n1 "SELECT count(*) FROM pg_stat_activity WHERE application_name LIKE 'ordeal %' AND query LIKE '%pg_sleep%' AND pid <> pg_backend_pid()"; }
is_held() { [ "$(held)" -gt 0 ]; }
is_free() { [ "$(held)" -eq 0 ]; }

lab_up
"$ordeal" inject postgres.long-transaction -t "$labs/$lab/topology.yaml" --target c1 --for 25s >"$work/inject" 2>&1 &
until_ok 20 is_held
links=$(on c1 ip -o link show type veth | sed -E 's/^[0-9]+: ([^@:]+).*/\1/')
for link in $links; do on c1 ip link set "$link" down; done
until_ok 20 is_free
for link in $links; do on c1 ip link set "$link" up; done
wait $! || true
