#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# alone: WAL-G needs two cores to fetch segments much faster than the lab archives them
# takes: 190 s
# limit: 3600 s
# Four scenarios of the profile `archive` pass with the real WAL-G or, if that is not installed, with pgBackRest.
. tests/support/lab.sh "$1" "t-walg-profile-$$"
. tests/support/outcomes.sh

command -v wal-g >/dev/null || echo "not run: with WAL-G: it is not installed; pgBackRest is used"

documented_lab_up archive
grep -vE -e '- archive-(outage|.*primary-kill)$' scenarios/archive.yaml >"$work/part.yaml"
run_expecting 0 part "$work/part.yaml"
says '^disaster +pass'
[ -n "$(find "$run" -name archive.jsonl)" ] || fail "no archive was read"
! grep -rqE --include=journal.ndjson '"through": ?"wal-g"' "$run" || fail "the archive was read like an encrypted one"
echo "table: passed after $SECONDS s"
lab_down
