# SPDX-License-Identifier: MIT
# For tests that end a run in a chosen phase, sourced:  . tests/support/phases.sh "$1" LAB
#
# The signal is sent at the very event that begins the phase (tests/support/tools/signal_at), not at a time.
. tests/support/lab.sh "$1" "$2"
signal_at=$1/tests/support/tools/signal_at
export ASAN_OPTIONS=${ASAN_OPTIONS-}:detect_leaks=0 # it cannot look while it is traced

cat >"$work/short.yaml" <<END
schema: ordeal/scenario-1
title: A standby is frozen for a second
seed: 7
workload: { clients: 4, rate: 40/s, drain: 1s }
probes: { interval: 100ms, direct-interval: 250ms, connections: 2 } # no outage is judged, and other tests have the machine, too
baseline: { for: 1s }
method:
  - name: freeze
    fault: process.freeze
    target: { role: standby, process: everything }
    for: 1s
recovery: { settle: 0s }
checks: { durability: {}, recovery: {}, integrity: { verify: no, checksums: no } }
END
scenario=$work/short.yaml

# phase, and the event that begins it
declare -A begins=(
    [preflight]='"phase":"preflight"'
    [baseline]='"phase":"baseline"'
    [inject]='"event":"fault.inject",'
    [hold]='"event":"fault.injected"'
    [recovery]='"phase":"recovery"'
    [collect]='"phase":"checks"'
    [checks]='"event":"integrity"'
    [report]='"event":"run.end"'
    # of a failover by the runbook: what was done before each is done, what comes after it is not
    [fence]='"event":"ha.fence"'
    [elect]='"event":"ha.elect"'
    [promote]='"event":"ha.promote"'
)
table=() ended_runs=0

no_fault() { "$ordeal" status -t "$topology" | grep -q 'no fault is active'; }
healthy() { "$ordeal" status -t "$topology" | grep -q 'the cluster is healthy'; }
primary() { "$ordeal" status -t "$topology" | awk '$2 == "primary" { print $1 }'; }
nothing_left() { # in the database
    [ "$(sql "$(primary)" "SELECT (SELECT count(*) FROM pg_namespace WHERE nspname ~ '^ordeal')
                      + (SELECT count(*) FROM pg_stat_activity WHERE usename = 'ordeal_load')")" = 0 ]
}
seconds_since() { echo "$(((${EPOCHREALTIME/./} - ${1/./}) / 100000))" | sed -E 's/^(.)$/0\1/; s/(.)$/.\1/'; }

end_run() { # PHASE SIGNAL...: run the scenario, end it so; $run, $code, $ended
    local phase=$1 pairs=()
    shift
    for signal; do pairs+=("${begins[$phase]}=$signal"); done
    run=$work/$((++ended_runs))-$phase-$(tr ' ' - <<<"$*") code=0
    "$signal_at" "${pairs[@]}" -- "$ordeal" run "$scenario" -t "$topology" -o "$run" \
        >"$run.out" 2>"$run.err" || code=$?
    ended=$EPOCHREALTIME
    [ "$code" -ne 99 ] || { cat "$run.err"; fail "phase $phase never began"; }
    junit_agrees "$run" "$code"
}

report_says() { # CODE PATTERN: and never a pass
    expect "$1" "$ordeal" report "$run"
    says "$2"
    junit_agrees "$run" "$1"
    verdict=$(head -n 1 "$work/out" | sed 's/  .*//')
    [ "$1" -eq 0 ] || [ "$verdict" != PASS ] || fail "$run: a pass with exit code $1"
}

add_row() { # PHASE SIGNAL EXIT CLEAN
    table+=("$(printf '%-10s %-9s %4s   %5s s   %s' "$1" "$2" "$3" "$4" "$verdict")")
}

finish() { # the cluster is as good as before: the scenario runs through; on a busy host its probes may be too late to judge
    "$ordeal" run "$scenario" -t "$topology" -o "$work/after" >"$work/out" 2>"$work/err" || [ $? -eq 2 ] ||
        { cat "$work/out" "$work/err"; fail "the scenario does not run any more"; }
    tail -n 1 "$work/after/journal.ndjson" | grep -q '"outcome":"completed","clean":true' || fail "it did not end clean"
    echo "table: phase      signal    exit     clean   report"
    for row in "${table[@]}"; do echo "table: $row"; done
}

lab_up
topology=$labs/$lab/topology.yaml
