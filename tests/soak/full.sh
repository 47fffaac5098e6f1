#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The whole profile full passes at the first attempt under Patroni, with WAL-G, a WAL volume, a stated load, an
# application and a promised service. The hung drive is waived; tests/lab/certificate/storage.sh tests it.
#
# usage: tests/soak/full.sh BUILD DIRECTORY      a new directory for the certificate
. tests/support/lab.sh "$1" "t-full-$$"
. tests/support/certificate.sh
. tests/support/consumers.sh
. tests/support/members.sh
certificate=$2
command -v wal-g >/dev/null || skip "WAL-G is not installed: docs/wal-g.md"

# lab up takes the cluster's own backup. Two scenarios wait for up to two checkpoint intervals.
sed -e 's/failover: 45s/&, service: { rate: 80%, p99: 250ms, within: 60s }/' \
    -e 's/^promise:.*/&\narchive: { tool: wal-g }/; s/data: 2GiB/&, wal: 2GiB/; s/system: 1GiB/system: 3GiB/' \
    -e 's/^    max_wal_size:.*/&\n    checkpoint_timeout: 40s/' topologies/lab-patroni.yaml >"$work/lab.yaml"
lab_up -t "$work/lab.yaml"
add_application
echo '  wal-rate: 2MB/s' >>"$topology"
certify 0 --profile full --without hung-drive
cat "$work/out"
echo "table: certified after $SECONDS s"

! grep '^resuming;' "$work/err" || fail "the certification was resumed"
states 'not c["unfinished"] and not c["nearly_idle"]'
states '[gap["name"] for gap in c["not_tested"]] == ["hung-drive"]'
states '[name for name in p if p[name]["verdict"] != "pass"] == ["hung-drive"]'
states '[name for name in s if s[name]["verdict"] != "pass"] == ["disk-hung"]'
states '[m["verdict"] for m in c["members"]] == ["pass"] * 3'
states 'c["promise"]["service"] == {"rate_percent": 80, "p99_ms": 250, "within_ms": 60000}'
for scenario in power-loss-primary memory-to-swap storm-and-primary-kill backend-oom-before-checkpoint; do
    states "s['$scenario']['service']['normal_ms'] <= 60000"
    run=$(dirname "$(find "$certificate" -path "*-$scenario/result.json")")
    check_holds throughput 'c["verdict"] == "pass" and "80% of the commit rate returned" in str(c)'
    check_holds latency 'c["verdict"] == "pass" and "a p99 of 250 ms returned" in str(c)'
done
verify 0
