#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 420 s
# limit: 1800 s
# A certification that release 1.2 left unfinished resumes, with the agents of that release. Of the
# finished scenarios of the profile standard, it repeats only the three that the release notes name.
. tests/support/lab.sh "$1" "t-resume-$$"
. tests/support/certificate.sh
. tests/support/releases.sh

# The profile gets one more scenario, so that it can be interrupted after all of its own.
install_scenarios() { # TREE
    cp -r "$1/scenarios" "$work"
    sed -i 's/^optional:/  - baseline\n&/' "$work/scenarios/standard.yaml"
}
standard=(--profile "$work/scenarios/standard.yaml")

build_release 85985b58
sed "s/version: 15/version: $pg_version/" "$release_tree/topologies/lab-archive.yaml" >"$work/lab.yaml"
ordeal=$released lab_up -t "$work/lab.yaml"
install_scenarios "$release_tree"

set -m # or the job would ignore SIGINT
"$released" certify -t "$topology" -o "$certificate" "${standard[@]}" >"$work/released.log" 2>&1 &
certifying=$!
set +m
until grep -qs '"phase":"baseline"' "$certificate/runs/10-baseline/journal.ndjson"; do
    kill -0 "$certifying" || fail "it ended before its last scenario: $(<"$work/released.log")"
    sleep 0.2
done
kill -INT "$certifying"
code=0
wait "$certifying" || code=$?
[ "$code" -eq 3 ] || fail "exit $code after SIGINT: $(<"$work/released.log")"
sha256sum "$certificate"/runs/0[1-57]-*/journal.ndjson >"$work/unchanged"

install_scenarios .
certify 0 "${standard[@]}"
for scenario in memory-to-swap multixact-sessions connect-storm-fixed-rate; do
    says "repeating $scenario: the scenario has changed since Ordeal 1\.2\.0"
done
says 'resuming; 6 of 11 scenarios'
sha256sum --quiet -c "$work/unchanged" || fail "a scenario that has not changed was repeated"
states 'len(c["unfinished"]) == 4 and [one["verdict"] for one in c["scenarios"]] == 11 * ["pass"]'
verify 0 -t "$topology"
says 'the cluster is unchanged'
