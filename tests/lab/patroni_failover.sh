#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# takes: 100 s
# alone: the run is inconclusive if other labs hold up its probes while the old primary starts
# One failover under Patroni, measured through HAProxy: the leader's node is lost.
. tests/support/lab.sh "$1" "t-patroni-$$"
. tests/support/patroni.sh

lab_up -t topologies/lab-patroni.yaml
expect 0 "$ordeal" plan primary-crash -t "$topology"
says '16.0 to 29.5 s'

run_expecting 0 crash primary-crash
holds 'f["happened"] and f["incidents"][0]["old_primary"] == "n1" != f["incidents"][0]["primary"]'
holds '(f["predicted"]["min_ms"], f["predicted"]["max_ms"]) == (16000, 29500)'
holds 'f["time_ms"] > 15000 and f["new_connections"]["outage_ms"] > 14000'
holds '{"expire", "elect", "promote", "reconnect"} <= set(f["phases"])'
holds 'r["ledger"]["lost"] == 0'
journal_has '"event":"ha.settings".*"ttl":20,.*"synchronous_mode":"quorum"'
journal_has '"event":"ha.rejoin","node":"n1"'
grep -q 'promoted self to leader' "$run"/logs/n[23]-patroni.log || fail "Patroni's log was not collected"
grep -q 'received promote request' "$run"/logs/n[23]-postgresql.log || fail "PostgreSQL's log was not collected"

patronictl pause >/dev/null
run_expecting 4 paused baseline
says 'Patroni is paused'
