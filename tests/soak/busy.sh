#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A healthy cluster on a busy host: six busy loops, and the load workers stopped for 0.7 s at three
# random times of each run. No run may fail, and at most one in ten may be inconclusive. An outage
# of 10 s must still fail a limit of 5 s.
#
# usage: [SEED=N] [RUNS=DIRECTORY TO KEEP] tests/soak/busy.sh BUILD [PROFILE [OPTION OF lab up]...]
. tests/support/lab.sh "$1" "busy-$$"
RANDOM=${SEED-2}
runs=${RUNS-$(mktemp -d -p "${RESULTS-$work}" busy-XXXX)/runs}

stall_workers() {
    # shellcheck disable=SC2016
    on c1 sh -c 'workers=$(grep -l "worker-[0-9]*.ledger" /proc/[0-9]*/maps | cut -d / -f 3)
        kill -STOP $workers; sleep 0.7; kill -CONT $workers' 2>/dev/null || true
}

run_busy() { # SCENARIO DIRECTORY; sets code
    local run journal
    local -A stalled
    "$ordeal" run "$1" -t "$labs/$lab/topology.yaml" -o "$2" >"$work/runs.out" 2>"$work/runs.err" &
    run=$!
    for _ in 1 2 3 4 5 6; do
        (while [ -d "/proc/$run" ]; do :; done) &
    done
    while kill -0 "$run" 2>/dev/null; do
        for journal in "$2"/journal.ndjson "$2"/*/journal.ndjson; do
            if [ -z "${stalled[$journal]-}" ] && grep -qs '"phase":"baseline"' "$journal"; then
                stalled[$journal]=yes
                for _ in 1 2 3; do
                    sleep "$((RANDOM % 4)).$((RANDOM % 10))"
                    stall_workers
                done
            fi
        done
        sleep 0.2
    done
    code=0
    wait "$run" || code=$?
    cat "$work/runs.out"
}

cat >"$work/outage.yaml" <<'END'
schema: ordeal/scenario-1
title: An outage of twice the limit
baseline: { for: 3s }
method: [{ name: hang, fault: process.freeze, target: { role: primary, process: postmaster }, for: 10s }]
checks: { failover-time: { max: 5s } }
END
lab_up "${@:3}"
run_busy "${2-smoke}" "$runs"
count_healthy "$work/runs.out" busy
sed -n "/^$/q; s/^/table: /p" "$work/runs.out"
run_busy "$work/outage.yaml" "$work/outage"
[ "$code" -eq 1 ] || fail "exit $code after an outage of 10 s with a limit of 5 s"
reason_is "$work/outage" 'failover-time: .*unavailable'
count() { cat "$runs"/*/result.json | grep -cE "^  \"exit_code\": ($1),?\$" || true; }
[ "$(count 0)" -gt 0 ] && [ "$(count '1|3|5')" -eq 0 ] || fail "a run failed, or none passed"
[ $((10 * $(count 2))) -le "$(count '0|2')" ] || fail "$(count 2) of $(count '0|2') runs were inconclusive"
