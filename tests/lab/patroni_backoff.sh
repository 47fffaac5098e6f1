#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 200 s
# limit: 1200 s
# Under primary_race_backoff, Ordeal's probes do not keep a primary without its Patroni in office,
# and they still find it as a second writer. The two runs differ only in synchronous replication.
. tests/support/lab.sh "$1" "t-backoff-$$"
. tests/support/patroni.sh

check_is() { holds "[c['verdict'] for c in r['checks'] if c['name'] == '$1'] == ['$2']"; }
sync_set_is() { [ "$(sql "$(leader)" 'SHOW synchronous_standby_names')" = "$1" ]; }

# Before the backoff is over, only a cycle without WAL leads to an election. Autovacuum and the
# background writer write some of their own, so that need not be the first one.
failed_over() {
    python3 -c 'import json, sys
events = [json.loads(line) for line in open(sys.argv[1])]
at = {e["event"]: e["t"] for e in reversed(events)}
print("table: a successor was elected %.1f s after the lock had expired" % ((at["ha.elect"] - at["ha.expire"]) / 1e9))
sys.exit(not 4e9 < at["ha.elect"] - at["ha.expire"] < 55e9)' "$run/journal.ndjson" || fail "WAL kept arriving"
}

sed 's/^    ttl: 20/&\n    primary_race_backoff: 60/; s/synchronous_mode: quorum/synchronous_mode: true/' \
    topologies/lab-patroni.yaml >"$work/lab.yaml"
lab_up -t "$work/lab.yaml"
expect 0 "$ordeal" plan primary-crash -t "$topology"
says ' 5.0 to +13.0 s +elect'
run_expecting 0 synchronous patroni-freeze
failed_over
echo "table: $(report_of "$run" | grep '^  outage')"

patronictl edit-config --force -q -s synchronous_mode_strict=false -s synchronous_mode=false
until_ok 20 sync_set_is ''
run_expecting 1 asynchronous patroni-freeze "$(promising local)"
failed_over
check_is single-writer fail
