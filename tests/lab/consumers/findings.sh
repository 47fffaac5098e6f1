#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 125 s
# limit: 1200 s
# Clusters on which change-stream and reads must fail.
# The soak adds a change stream with gaps, and a read endpoint that leaves reads unanswered.
. tests/support/lab.sh "$1" "t-findings-$$"
. tests/support/consumers.sh

# With writes locked out, the new slot misses exactly the rows that exist at that moment.
case_slot_created_anew() {
    sed 's/failover: 30s/&, slots: none/' topologies/lab-quorum.yaml >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
    cat >"$work/anew.sql" <<'SQL'
BEGIN;
LOCK ordeal.journal IN SHARE MODE;
SELECT FROM pg_publication, pg_create_logical_replication_slot(pubname, 'pgoutput');
SELECT DISTINCT client, seq FROM ordeal.journal;
SQL
    cat >"$work/anew.yaml" <<'YAML'
schema: ordeal/scenario-1
title: Create the slot anew after a promotion
baseline: { for: 2s }
method:
  - { fault: process.kill, target: { role: primary, process: everything } }
  - pause: 5s
  - action: anew
checks: { change-stream: { lag: 1s } }
YAML
    run=$work/anew
    expect 1 "$ordeal" run "$work/anew.yaml" -t "$topology" -o "$run" --watch-for 0s --action "anew=$ordeal lab exec \$ORDEAL_PRIMARY \
        --name $lab -- psql -XAtq -v ON_ERROR_STOP=1 -U ordeal_admin ordeal <$work/anew.sql >$work/rows"
    says 'change-stream: gaps'
    python3 - "$run" "$work/rows" <<'PYTHON' || fail "the gaps are not the rows that the new slot skipped"
import json, struct, sys
records = struct.iter_unpack("<B3xIQ32xI20x", open(sys.argv[1] + "/ledger/consumer.changes", "rb").read()[4096:])
from_old_slot = {(client, seq) for kind, client, seq, timeline in records if kind == 6 and timeline == 1}
existed = {tuple(map(int, line.split("|"))) for line in open(sys.argv[2]) if "|" in line}
check, = (c for c in json.load(open(sys.argv[1] + "/result.json"))["checks"] if c["name"] == "change-stream")
gaps = {(r["client"], seq) for r in check["details"]["gaps"]["ranges"] for seq in range(r["first"], r["last"] + 1)}
print(len(gaps), "gaps;", len(existed - from_old_slot), "rows skipped")
sys.exit(gaps != existed - from_old_slot)
PYTHON
    no_logical_slots || fail "a slot is left"
}

case_phantom() {
    installed postgresql-18
    sed 's/slots: native/&, allow-phantoms: yes/' topologies/lab-consumers.yaml >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
    sed 's/allow-phantoms: yes/allow-phantoms: no/' "$topology" >"$work/strict.yaml"
    expect 4 "$ordeal" doctor -t "$work/strict.yaml"
    says 'synchronized_standby_slots is empty'
    run_expecting 1 phantom consumer-standbys-cut "$work/strict.yaml"
    check_holds change-stream 'd["phantoms"]["count"] > 0 and d["gaps"]["count"] == 0'
    check_holds durability 'c["verdict"] == "pass"'
    head -n 2 "$work/out"
}

case_stale_endpoint() {
    sed 's/failover: 30s }/failover: 45s, staleness: 5s }\nread-endpoint: { check: \/replica }/' \
        topologies/lab-quorum.yaml >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml" --manager patroni
    run_expecting 1 stale stale-standby
    says 'reads: stale reads from n[23]; staleness of the read endpoint'
    check_holds reads 'c["value"] > 14000'
    head -n 2 "$work/out"
}

# Patroni answers /liveness while its PostgreSQL is frozen, so the proxy keeps using that standby.
case_silent_standby() {
    sed 's/failover: 30s }/failover: 45s }\nread-endpoint: { check: \/replica }/' \
        topologies/lab-quorum.yaml >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml" --manager patroni
    run_expecting 0 healthy baseline
    says 'no outage of the read endpoint'
    cat >"$work/silent.yaml" <<'YAML'
schema: ordeal/scenario-1
title: Cut the proxy off from a standby that still passes its health check
baseline: { for: 3s }
method:
  - { fault: network.partition, target: { role: standby }, with: { peers: [c1], port: 5432 }, for: 20s }
checks: { failover-time: { max: 8s } }
YAML
    run_expecting 1 silent "$work/silent.yaml"
    says 'reads: reads went unanswered for longer than the limit'
    check_holds reads 'd["outage"]["ms"] > 8000'
}

run_cases phantom stale-endpoint + slot-created-anew silent-standby -- "${@:2}"
