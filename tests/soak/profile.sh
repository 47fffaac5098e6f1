#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A shipped profile on the lab that scenarios/README.md names: all of it must pass.
#
# usage: tests/soak/profile.sh BUILD PROFILE [FOLDER [ARCHIVER]]
#        ARCHIVER, for profile archive: wal-g (on S3), its double, or pgbackrest; else what the lab finds
# environment: MANAGER   the lab's HA manager instead of the lab file's, such as patroni
. tests/support/lab.sh "$1" "t-profile-$$"
. tests/support/outcomes.sh
profile=$2 run=${3:-$work/run} archiver=${4-}
file=topologies/lab-$(tests/support/outcomes.py lab "$profile").yaml
tool=auto

case $archiver in
wal-g)
    command -v wal-g >/dev/null || skip "WAL-G is not installed: docs/wal-g.md"
    file=topologies/lab-archive-s3.yaml
    ;;
double) tool="wal-g, program: $PWD/tests/doubles/wal-g" ;;
pgbackrest) tool=pgbackrest ;;
esac
if grep -q 'storage: s3' "$file"; then
    PATH=$PATH:/var/cache/ordeal/bin command -v versitygw >/dev/null || skip "versitygw is not installed: make s3 builds it"
fi
if [ -z "$archiver${MANAGER-}" ]; then
    documented_run=$run run_as_documented "$profile"
else
    sed "s#tool: auto#tool: $tool#" "$file" >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml" ${MANAGER:+--manager "$MANAGER"}
    expect 0 "$ordeal" run "scenarios/$profile.yaml" -t "$topology" -o "$run"
fi
cat "$work/out"

# What the contention is named for, and how soon.
figures() { grep -ohE "\"$1\": ?[0-9]+" "$run"/*-multixact-contention/journal.ndjson | grep -oE '[0-9]+$' | sort -n; } # NAME
if [ "$profile" = contention ]; then
    members=$(figures most_members | tail -n 1)
    [ "$members" -gt 20 ] || fail "multixacts of $members members at most"
    first=$(figures 'first_(offset|member)_reads_ms' | sed -n 1p)
    [ "$first" -gt 0 ] && [ "$first" -le 15000 ] || fail "buffers were first read again after $first ms"
fi
