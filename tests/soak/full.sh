#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The whole profile full passes on the lab recommended, at the first attempt and without a waiver.
# It does an application no harm (tests/support/bystander.sh).
#
# usage: tests/soak/full.sh BUILD DIRECTORY      a new directory for the certificate
. tests/support/lab.sh "$1" "t-full-$$"
. tests/support/certificate.sh
. tests/support/consumers.sh
. tests/support/bystander.sh
certificate=$2
command -v wal-g >/dev/null || skip "WAL-G is not installed: docs/wal-g.md"

bystander_begin topologies/lab-recommended.yaml
keep_only_outer_files n1 n2 n3
began=$SECONDS
certify 0 --profile full
cat "$work/out"
echo "table: certified after $((SECONDS - began)) s"
bystander_end

! grep '^resuming;' "$work/err" || fail "the certification was resumed"
states 'not c["unfinished"] and not c["nearly_idle"]'
states 'not c["not_tested"] and not c["waivers"]'
states '{one["verdict"] for one in [*p.values(), *s.values()]} == {"pass"}'
states '[m["verdict"] for m in c["members"]] == ["pass"] * 3'
states 'c["promise"]["service"] == {"rate_percent": 80, "p99_ms": 500, "within_ms": 90000}'
for scenario in power-loss-primary memory-to-swap storm-and-primary-kill backend-oom-before-checkpoint; do
    states "s['$scenario']['service']['normal_ms'] <= 90000"
    run=$(dirname "$(find "$certificate" -path "*-$scenario/result.json")")
    check_holds throughput 'c["verdict"] == "pass" and "80% of the commit rate returned" in str(c)'
    check_holds latency 'c["verdict"] == "pass" and "a p99 of 500 ms returned" in str(c)'
done
verify 0
for node in $members; do on "$node" test -L "$pg_data/pg_wal" || fail "pg_wal of $node has left its volume"; done
