#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 1400 s
# limit: 2700 s
# alone: it swaps, which other labs would take for their own lack of memory
# A certification that an earlier release left unfinished resumes after the upgrade of its agents.
# Of the finished scenarios of the profile standard, it repeats only those that have changed.
. tests/support/lab.sh "$1" "t-resume-$$"
. tests/support/certificate.sh
. tests/support/releases.sh

# The profile gets one more scenario, so that it can be interrupted after all of its own.
install_scenarios() { # TREE
    cp -r "$1/scenarios" "$work"
    sed -i 's/^optional:/  - baseline\n&/' "$work/scenarios/standard.yaml"
}
standard=(--profile "$work/scenarios/standard.yaml")

case_from() { # RELEASE NUMBER-KEPT CHANGED-SCENARIO...
    rm -rf "$certificate" "$work/scenarios"
    build_release "$1"
    sed "s/version: 15/version: $pg_version/" "$release_tree/topologies/lab-archive.yaml" >"$work/lab.yaml"
    released_lab_up "$work/lab.yaml"
    install_scenarios "$release_tree"

    set -m # or the job would ignore SIGINT
    "$released" certify -t "$topology" -o "$certificate" "${standard[@]}" >"$work/released.log" 2>&1 &
    certifying=$!
    set +m
    until grep -qs '"phase":"baseline"' "$certificate"/runs/1?-baseline/journal.ndjson; do
        kill -0 "$certifying" || fail "it ended before its last scenario: $(<"$work/released.log")"
        sleep 0.2
    done
    kill -INT "$certifying"
    code=0
    wait "$certifying" || code=$?
    [ "$code" -eq 3 ] || fail "exit $code after SIGINT: $(<"$work/released.log")"
    (cd "$certificate/runs" && find . -name journal.ndjson ! -path '*-baseline/*' -exec sha256sum {} +) >"$work/finished"

    upgrade_lab_agents
    install_scenarios .
    certify 0 "${standard[@]}"
    for scenario in "${@:3}"; do
        says "repeating $scenario: the scenario has changed since Ordeal 1\."
    done
    says "resuming; $2 of 12 scenarios"
    while read -r sum file; do
        scenario=${file%/*}
        [[ " ${*:3} " == *" ${scenario#*-} "* ]] || sha256sum "$certificate"/runs/??-"${scenario#*-}"/journal.ndjson | grep -q "^$sum" ||
            fail "$scenario has not changed, but was repeated"
    done <"$work/finished"
    states "len(c['unfinished']) == $(($# - 1))"
    states '[name for name in s if s[name]["verdict"] != "pass"] == ["archive-rate"] and len(s) == 12' # no load is stated
    verify 0 -t "$topology"
    says 'the cluster is unchanged'
    expect 0 "$ordeal" lab down --name "$lab"
}

run_cases from:0cf68f15:11 from:d7835ebb:11 from:66b9e31f:8:memory-to-swap \
    from:85985b58:6:memory-to-swap:multixact-sessions:connect-storm-fixed-rate -- "${@:2}"
