#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# May run beside others.
# tests/release/run in a repository of its own: results, resuming, shards and later commits.
set -euo pipefail
source=$PWD
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
git init -q "$work/tree"
cd "$work/tree"
export RESULTS=$work/results PART_LIMIT_S=2

fail() {
    cat "$work/out"
    echo "FAIL: $*"
    exit 1
}
commit() { git -c user.name=test -c user.email=test@example.org commit -q --allow-empty -m "$1"; }
runs() { # CODE PARTS-THAT-RUN [VARIABLE=VALUE]...
    local code=0
    env "${@:3}" "$source/tests/release/run" "$work/parts" >"$work/out" 2>&1 || code=$?
    [ "$code" = "$1" ] || fail "exit $code, not $1"
    [ "$(sed -n 's/^running //p' "$work/out" | xargs)" = "$2" ] || fail "it did not run just: $2"
}
says() { grep -qE "$1" "$work/out" || fail "not said: $1"; }

printf 'scenario  verdict \na  pass\nb  inconclusive\n    the reason\nc  skipped\n\nPASS  all\n' >"$work/profile"
echo 'PASS  all 7 checks passed' >"$work/single"
cat >"$work/parts" <<END
#!/bin/sh
echo 'good . $source/tests/support/reports.sh; count_healthy $work/profile busy; count_healthy $work/single'
echo 'lab/some echo 3 passed, 0 failed, 2 skipped'
echo 'bad test -e $work/fixed'
echo 'slow test -e $work/fixed || sleep 60'
echo 'optional echo 0 passed, 0 failed, 1 skipped; false'
END
chmod +x "$work/parts"
commit first
first=$(git rev-parse --short=8 HEAD)

runs 2 '' SHARD=3/2
runs 2 '' ONLY=nothing
runs 1 'lab/some slow' SHARD=2/2
says "^\| lab/some \| $first \| pass \| 2 \|"
says '^\| slow .* timeout '
says '^\| good \| - \| not-run '
runs 1 'good bad slow optional'
says '^\| bad .* fail '
says '^2 passed, 2 failed, 1 skipped$'
says 'healthy clusters: 3, of which 2 on a busy host; 2 passed, 1 were inconclusive'

touch "$work/fixed" uncommitted
runs 2 ''
git add uncommitted
commit second
runs 0 'bad slow optional' SINCE="$first"
says "^\| good \| $first \| pass "
runs 0 good SINCE="$first" ONLY=^good
runs 0 'lab/some optional'
! grep -q "$first" "$RESULTS/table.md" || fail "the table has results of an earlier commit"

cd "$source"
tests/release/parts | sed -n 's/.* T=//p' >"$work/patterns"
! tests/run --list | grep -vFf "$work/patterns" || fail "these tests are in no part"
