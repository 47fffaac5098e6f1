#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# alone: WAL-G needs two cores to fetch segments much faster than the lab archives them
# takes: 190 s
# limit: 3600 s
# Four scenarios of the profile `archive` pass with the real WAL-G or, if that is not installed, with pgBackRest.
# EXTENT=full: the whole profile, with its other two failovers and the failing archiver; also with WAL-G's PGP encryption.
#
# usage: tests/lab/wal-g/profile.sh BUILD [SCENARIO]
. tests/support/lab.sh "$1" "t-walg-profile-$$"
. tests/support/outcomes.sh

kinds=plain
if command -v wal-g >/dev/null; then
    . tests/support/wal_g.sh
    ! in_full || kinds+=' encrypted'
else
    echo "not run: with WAL-G: it is not installed; pgBackRest is used"
fi

for kind in $kinds; do
    documented_lab_up archive
    if [ "$kind" = encrypted ]; then
        prepare_wal_g n1 n2 n3 c1
        configure 'n1 n2 n3 c1' "$pgp"
    fi
    documented_run=$work/$kind
    if [ -n "${2-}" ]; then
        run_expecting 0 "$kind" "scenarios/$2.yaml"
    elif in_full; then
        run_as_documented archive
    else
        grep -vE -e '- archive-(outage|.*primary-kill)$' scenarios/archive.yaml >"$work/part.yaml"
        run_expecting 0 "$kind" "$work/part.yaml"
        says '^disaster +pass'
    fi
    [ -n "$(find "$work/$kind" -name archive.jsonl)" ] || fail "$kind: no archive was read"
    grep -rqE --include=journal.ndjson '"through": ?"wal-g"' "$work/$kind" && read=encrypted || read=plain
    [ $read = "$kind" ] || fail "the $kind archive was read like one that is $read"
    echo "table: $kind: passed after $SECONDS s"
    expect 0 "$ordeal" lab down --name "$lab"
done
