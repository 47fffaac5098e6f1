#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A shipped profile on the lab that scenarios/README.md names: all of it must pass.
#
# usage: tests/soak/profile.sh BUILD PROFILE [FOLDER]
# environment: MANAGER   the lab's HA manager instead of the lab file's, such as patroni
. tests/support/lab.sh "$1" "t-profile-$$"
. tests/support/outcomes.sh
profile=$2 run=${3:-$work/run}
file=topologies/lab-$(tests/support/outcomes.py lab "$profile").yaml

if grep -q 'storage: s3' "$file"; then
    PATH=$PATH:/var/cache/ordeal/bin command -v versitygw >/dev/null || skip "versitygw is not installed: make s3 builds it"
fi
if [ -z "${MANAGER-}" ]; then
    documented_run=$run run_as_documented "$profile"
else
    lab_up -t "$file" --manager "$MANAGER"
    expect 0 "$ordeal" run "scenarios/$profile.yaml" -t "$topology" -o "$run"
fi
cat "$work/out"

figures() { grep -ohE "\"$1\": ?[0-9]+" "$run"/*-multixact-contention/journal.ndjson | grep -oE '[0-9]+$' | sort -n; } # NAME
case $profile in
archive)
    [ -n "$(find "$run" -name archive.jsonl)" ] || fail "no archive was read"
    ! grep -rqE --include=journal.ndjson '"through": ?"wal-g"' "$run" || fail "the archive was read like an encrypted one"
    ;;
contention) # what it is named for, and how soon
    members=$(figures most_members | tail -n 1)
    [ "$members" -gt 20 ] || fail "multixacts of $members members at most"
    first=$(figures 'first_(offset|member)_reads_ms' | sed -n 1p)
    [ "$first" -gt 0 ] && [ "$first" -le 15000 ] || fail "buffers were first read again after $first ms"
    ;;
degraded) expect 0 "$ordeal" recover -t "$topology" ;; # nothing is left
esac
