#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 40 s
# The clean-up commands of docs/ci.md leave another run's fault alone, and clean up
# after the job's own run, its actions included.
# tests/lab/ci_cancelled.sh runs the whole recipes.
mapfile -t clean_ups < <(grep -o 'ordeal recover results.*' docs/ci.md)
. tests/support/loopback_cluster.sh "$@"
PATH=$programs:$bin:$PATH
export XDG_STATE_HOME=$work/state
mv topology.yaml staging.yaml
trap '[ $? -eq 0 ] || cat out job.out' EXIT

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
until_ok 60 answers sync 'SELECT sync_state FROM pg_stat_replication'
ordeal run slot.yaml -t staging.yaml -o other >job.out 2>&1 &
job=$!
until_ok 60 grep -q '"fault.injected"' other/journal.ndjson
ordeal_gives 4 'REFUSED' run slot.yaml -t staging.yaml -o results
[ "${#clean_ups[@]}" -ge 2 ] || fail "the manual lacks a clean-up command"
for command in "${clean_ups[@]}"; do
    clean_up "$command"
    fault_is_active || fail "the fault of another run was undone by: $command"
    [ "$status" = 4 ] || fail "exit $status beside another run"
    output_has 'is in progress'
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

scenario action '{ action: change }'
scenario pause '{ pause: 100ms }'

killed_in_action() { # UNDO [keeper]: the orchestrator, and on request its keeper
    rm -rf results
    # shellcheck disable=SC2016 # for the action's shell
    ordeal run action.yaml -t staging.yaml -o results --undo "change=$1" \
        --action 'change=echo $PPID >changed-$ORDEAL_NODE; exec sleep 600' >job.out 2>&1 &
    job=$!
    until_ok 60 test -s changed-db1
    kill -STOP "$job"
    [ $# = 1 ] || kill -KILL "$(cat changed-db1)"
    kill -KILL "$job"
    wait "$job" || true
}

# A keeper that survives is waited for.
killed_in_action 'until grep -q "waiting for the undo" results/journal.ndjson; do sleep 0.1; done; rm changed-db1'
ordeal_gives 3 'has run or was accepted' recover results
ordeal_gives 0 'not compared' recover -t staging.yaml

# The clean-up runs in a new container, which has only the run directory.
killed_in_action 'rm changed-db1' keeper
rm -r state
owed='the undo of action change on db1 (step step-1 of run'
ordeal_gives 5 "$owed" report results
clean_up "${clean_ups[0]}"
[ "$status" = 5 ] || fail "exit $status with an owed undo"
output_has "$owed"
ordeal_gives 5 "$owed" report results
ordeal_gives 0 "$owed" run pause.yaml -t staging.yaml -o next
cp -a results finished
# shellcheck disable=SC2016
ordeal_gives 0 succeeded recover -t staging.yaml --undo 'change=rm changed-$ORDEAL_NODE'
[ ! -e changed-db1 ] || fail "the undo has not run"
ordeal_gives 0 'has finished' recover results
diff -r finished results || fail "the finished run was changed"
