#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# The lint base advances only over checked files. In a repository of its own, whose one rule lists
# the files that it gets and rejects the word "wrong". It stops at a line that begins with "not run".
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$work/tree/tests/lint"
cp tests/lint/{base,changes} "$work/tree/tests/lint"
cd "$work/tree"

fail() { echo "FAIL: $*" && exit 1; }
commit() { git add -A && git -c user.name=test -c user.email=test@example.org commit -qm change; }
advance_checks() { # SOURCES WHEN
    commit
    tests/lint/base advance
    [ "$(tests/lint/base)" = "$(git rev-parse HEAD)" ] || fail "the base did not advance $2"
    [ "$(grep -c '\.c$' ../checked)" = "$1" ] || fail "not $1 sources $2: $(<../checked)"
}

git init -q
touch .clang-{format,tidy} tests/lint/{packed,clean-commit} inner.h
echo first >apart.c
echo '#include "inner.h"' >outer.h
echo '#include "outer.h"' | tee {1..12}.c >/dev/null
cat >tests/lint/run <<'END'
#!/bin/sh -e
tests/lint/changes files >../checked
! xargs grep -h '^not run' <../checked || exit 0
! xargs grep -x wrong <../checked
END
chmod +x tests/lint/run

advance_checks 13 "at first"
echo changed >apart.c
advance_checks 1 "after a change of one"
echo changed >inner.h
advance_checks 10 "after a change of their header"
for rules in .clang-tidy tests/lint/run; do
    echo '# changed' >>$rules
    advance_checks 13 "after a change of $rules"
done

before=$(tests/lint/base)
echo 'not run: a rule' >apart.c
commit
# tests/run would take that line for a skip of this test.
! tests/lint/base advance >../out && [ "$(tests/lint/base)" = "$before" ] || fail "the base advanced although a rule was not run"
echo wrong >apart.c
commit
! tests/lint/base advance && [ "$(tests/lint/base)" = "$before" ] || fail "the base advanced over a finding"
sed -i "s/$before/$(git rev-parse HEAD)/" tests/lint/clean-commit
! LINT_BASE=$(tests/lint/base) tests/lint/run || fail "an edit of clean-commit hid a finding"
