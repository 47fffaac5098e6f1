#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 170 s
# The proof that a fault bites, turned off on purpose: injections do nothing and report that all is well. Then every
# registered fault is inconclusive, and so is a run; with nothing turned off the same commands say that it bit.
# The case faults has two stress workloads of the client node, and the case stresses has the others.
. tests/support/lab.sh "$1/variants/kill" "t-noeffect-$$"

. tests/support/faults/examples.sh

build=$1
skip_injections() {
    : >"$work/skip"
    "$build/tests/kill/kill_table" "$(realpath "$build/variants/kill")" --skip n1 n2 n3 c1 "$lab" >"$work/skip" &
    skipping=$!
    until_ok 5 grep -q ready "$work/skip"
}
end_skipping() {
    kill "$skipping"
    wait "$skipping" 2>/dev/null || true
}

lab_up -t topologies/lab-quorum.yaml
write_everywhere n1 n2 n3
topology=$labs/$lab/topology.yaml
tests/support/faults/list_examples "$ordeal" quick_command >"$work/examples"

cat >"$work/scenario.yaml" <<END
schema: ordeal/scenario-1
title: A fault that does nothing
workload: { clients: 4, rate: 40/s }
probes: { interval: 100ms, direct-interval: 250ms, connections: 2 } # no outage is judged, and other tests have the machine, too
baseline: { for: 1s }
method:
  - name: freeze
    fault: process.freeze
    target: { role: standby, process: everything }
    for: 1s
checks: { durability: {} }
END

all_are_absent() { # faults|stresses
    local fault target needs command reason kind
    skip_injections
    while read -ru 3 fault target _ _ needs command; do
        kind=faults
        [[ $target != c1 || $fault != postgres.* || $fault == postgres.@(connect-storm|write-load) ]] || kind=stresses
        [ "$kind" = "$1" ] || continue
        reason=$(unmet_need "$needs") && echo "not run: $fault: $reason" && continue
        # shellcheck disable=SC2086
        expect 2 "$ordeal" $command -t "$topology"
        says "$target: $fault: absent"
        echo "$fault: absent"
    done 3<"$work/examples"
}

case_faults() {
    all_are_absent faults
    expect 2 "$ordeal" run "$work/scenario.yaml" -t "$topology" -o "$work/run"
    says 'INCONCLUSIVE'
    grep -q '"event":"fault.injected".*"effect":{"state":"absent"' "$work/run/journal.ndjson" || fail "it was seen to bite"
    end_skipping
}

case_stresses() {
    all_are_absent stresses
    end_skipping
}

case_injected() {
    # it bites, and somebody takes it away before its end
    "$ordeal" inject network.partition -t "$topology" --target node=n3 --with peers=n2 --for 3s >"$work/out" 2>&1 &
    injecting=$!
    until_ok 10 grep -q 'n3: network.partition: active' "$work/out"
    on n3 nft flush ruleset
    code=0
    wait "$injecting" || code=$?
    [ "$code" -eq 2 ] || fail "exit $code, not 2, though the fault did not last"
    says "n3: network.partition: absent"

    expect 0 "$ordeal" inject process.freeze -t "$topology" --target node=n3,process=everything --for 1s
    says "n3: process.freeze: active"
}

run_cases faults injected + stresses -- "${@:2}"
