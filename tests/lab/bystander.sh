#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# takes: 130 s
# limit: 7200 s
# alone: the run is inconclusive if other labs hold up its commits in the second before the fault
# A scenario or profile does an application no harm (tests/support/bystander.sh), whatever its verdict is. Without a name, this runs
# volume-erased on volumes of 1 GiB, which must pass, and warn of the WAL that a real loss would have taken.
#
# usage: tests/lab/bystander.sh BUILD [SCENARIO | PROFILE]
# environment: LAB   the lab, with options of `lab up`; by default that of scenarios/README.md, or else archive
. tests/support/lab.sh "$1" "t-bystander-$$"
. tests/support/bystander.sh
name=${2-volume-erased}
[ -n "${2-}" ] || : "${LAB:=archive}"
read -ra words <<<"${LAB:-$(tests/support/outcomes.py lab "$name" 2>/dev/null || echo archive)}"
file=topologies/lab-${words[0]}.yaml
[ -n "${2-}" ] || file=$(with_small_volumes "$file")
bystander_begin "$file" "${words[@]:1}"

before=$(commits) code=0
[ -e "$name" ] || name=scenarios/$name.yaml
"$ordeal" run "$name" -t "$topology" -o "$work/run" >"$work/run.out" 2>"$work/run.err" || code=$?
cat "$work/run.out"
[ "$code" -le 2 ] || { cat "$work/run.err"; fail "$name has not run to its end: exit code $code"; }
# Asynchronous replication protects no commit from a failover, and an archive not the latest from the loss of all members.
if ! grep -q 'durability: quorum' "$topology" || grep -rq --include=journal.ndjson '"copy.kept"' "$work/run"; then
    grep . "$work/acknowledged" | tail -n "+$((before + 1))" >"$work/unprotected"
fi
bystander_end

if [ -z "${2-}" ]; then
    [ "$code" = 0 ] || fail "$name has not passed"
    reported "$work/run" 'a real loss of n1.s drive would have left a gap of up to [0-9]+ ?MiB'
fi
