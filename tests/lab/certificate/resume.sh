#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 130 s
# A certification resumes after SIGINT and SIGKILL, and only on the same cluster with the same runs.
# A later release may resume it.
# What the cluster cannot do, or its policy forbids, leaves the certificate incomplete.
. tests/support/lab.sh "$1" "t-certify-resume-$$"
. tests/support/certificate.sh

scenario() { # NAME STEP
    cat >"$work/$1.yaml" <<YAML
schema: ordeal/scenario-1
title: <script>alert("$1")</script>
baseline: { for: 2s }
method: [$2]
recovery: { settle: 1s }
checks: { durability: {}, single-writer: {}, failover-time: {} }
YAML
}

has_injected() { grep -q '"event":"fault.injected"' "$certificate/runs/$1/journal.ndjson"; }

interrupt() { # SIGNAL RUN CODE
    local pid code=0
    set -m # or the job would ignore SIGINT
    "$ordeal" certify -t "$topology" -o "$certificate" "${tiny[@]}" >"$work/job.out" 2>&1 &
    pid=$!
    set +m
    until_ok 120 has_injected "$2"
    [ "$1" = KILL ] || { certify 4 "${tiny[@]}" && says 'certification is in progress'; }
    kill "-$1" $pid
    wait $pid || code=$?
    [ $code -eq "$3" ] || fail "exit $code after SIG$1: $(cat "$work/job.out")"
    [ ! -e "$certificate/certificate.json" ] || fail "a certificate after SIG$1"
}

set_timeout() { sql n3 "ALTER SYSTEM $1" && sql n3 'SELECT pg_reload_conf()' >/dev/null; }

lab_up
for node in n1 n2 n3; do
    on $node sh -c 'echo "faults: [node.isolate, postgres.*]" >>/var/lib/ordeal/agent/policy.yaml'
done
scenario storm '{ fault: postgres.connect-storm, target: client, with: { rate: 20/s }, for: 4s }'
scenario isolate '{ fault: node.isolate, target: primary, for: until-failover, expect: { failover: yes } }'
profile 'storm, isolate, primary-oom, archive-and-primary-kill'
tiny=(--profile "$work/profile.yaml")

certify 64 "${tiny[@]}" --without memory
says 'The parts are swap, oom'
interrupt INT 01-storm 3
interrupt KILL 02-isolate 137
kept=$(sha256sum <"$certificate/runs/01-storm/journal.ndjson")
sed -i 's/^  "ordeal": "[^"]*"/  "ordeal": "0.1.0"/' "$certificate/state.json"
grep -qF '"0.1.0"' "$certificate/state.json" || fail "the state does not name an earlier release"
certify 2 "${tiny[@]}"
says 'cleaning up after the interrupted run'
[ "$kept" = "$(sha256sum <"$certificate/runs/01-storm/journal.ndjson")" ] || fail "a finished run was repeated"
states 'sorted(c["unfinished"]) == ["unfinished/01-storm.1", "unfinished/02-isolate.1"]'
states '[n for n in p if p[n]["verdict"] == "pass"] == ["connection-storm", "node-kill"]'
states '"policy" in s["primary-oom"]["reason"] and "archive" in s["archive-and-primary-kill"]["reason"]'
verify 2
says '^INCOMPLETE'

certify 2 "${tiny[@]}" --without swap,oom --without multixact
certify 0 "${tiny[@]}" --without swap,oom --without multixact,archive
states '[gap["name"] for gap in c["not_tested"] if gap["cause"] != "outside-profile"] == ["swap", "oom", "multixact", "archive"]'
expect 0 "$ordeal" report "$certificate/runs/01-storm/"
says 'not rewritten'
verify 0 -t "$topology"

set_timeout "SET wal_sender_timeout = '7s'"
verify 2 -t "$topology"
says 'nodes.n3.postgresql.wal_sender_timeout: 5000 -> 7000'
certify 4 "${tiny[@]}"
says 'the cluster has changed'
set_timeout 'RESET wal_sender_timeout'
certify 4 --profile smoke
says 'the profile smoke has no scenario for the run'
sed 's/failover: 30s/failover: 60s/' "$topology" >"$work/topology.yaml"
certify 4 "${tiny[@]}" -t "$work/topology.yaml"
says 'the topology file has changed'
mv "$certificate/runs/01-storm" "$work"
certify 4 "${tiny[@]}"
says 'the finished run runs/01-storm is missing'
verify 4
mv "$work/01-storm" "$certificate/runs"
verify 0
expect 0 "$ordeal" lab down --name "$lab"
expect 0 /usr/bin/python3 tests/support/browser.py "$certificate/certificate.html"
