#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 30 s
# The clean-up commands of docs/how-to/run-in-ci.md leave another run's fault alone, and clean up
# after the job's own run. tests/lab/ci_cancelled.sh runs the whole recipes.
mapfile -t clean_ups < <(grep -o 'ordeal recover results.*' docs/how-to/run-in-ci.md)
. tests/support/loopback_cluster.sh "$@"
PATH=$programs:$bin:$PATH
mv topology.yaml staging.yaml

fail() {
    cat out job.out
    echo "FAIL: $*"
    exit 1
}

until_ok() { # COMMAND...
    local end=$((SECONDS + 60))
    until "$@" 2>/dev/null; do
        [ "$SECONDS" -lt "$end" ] || fail "not within 60 s: $*"
        sleep 0.1
    done
}

answers() { [ "$(psql -XAt -h db1.test -U postgres -d app -c "$2")" = "$1" ]; } # VALUE QUERY
fault_is_active() { answers 2 'SELECT count(*) FROM pg_replication_slots'; }

scenario() { # NAME STEP
    cat >"$1.yaml" <<YAML
schema: ordeal/scenario-1
title: One step
workload: { kind: ledger, clients: 1, rate: 20/s }
baseline: { for: 1s }
method: [$2]
recovery: { settle: 0s }
checks: { durability: {} }
YAML
}

clean_up() { # COMMAND; sets $status
    status=0
    sh -c "$1" >out 2>&1 || status=$?
}

scenario slot '{ fault: postgres.slot, target: { role: primary }, for: 120s }'
until_ok answers sync 'SELECT sync_state FROM pg_stat_replication'
ordeal run slot.yaml -t staging.yaml -o other >job.out 2>&1 &
job=$!
until_ok grep -q '"fault.injected"' other/journal.ndjson
expect 4 'REFUSED' run slot.yaml -t staging.yaml -o results
[ "${#clean_ups[@]}" -ge 2 ] || fail "the manual lacks a clean-up command"
for command in "${clean_ups[@]}"; do
    clean_up "$command"
    fault_is_active || fail "the fault of another run was undone by: $command"
    [ "$status" = 4 ] || fail "exit $status beside another run"
    says 'is in progress'
done

# The same run as the job's own, killed.
kill -KILL "$job"
wait "$job" || true
rm -r results
mv other results
clean_up "${clean_ups[0]}"
[ "$status" = 0 ] || fail "exit $status after the job's own run"
! fault_is_active || fail "the job's own fault stays"
answers 0 "SELECT count(*) FROM pg_namespace WHERE nspname LIKE 'ordeal%'" || fail "the schema stays"
