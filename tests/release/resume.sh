#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 15 s
# tests/release/run in a repository of its own: results, resuming, shards and later commits.
set -euo pipefail
. tests/support/assertions.sh
source=$PWD
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
git init -q "$work/tree"
cd "$work/tree"
unset LABS PART_LIMIT_S
export RESULTS=$work/results

commit() { git -c user.name=test -c user.email=test@example.org commit -q --allow-empty -m "$1"; }
runs() { # CODE PARTS-THAT-RUN [VARIABLE=VALUE]...
    expect "$1" env "${@:3}" "$source/tests/release/run" "$work/parts" "${kind-release}"
    [ "$(sed -n 's/^running //p' "$work/err" | xargs)" = "$2" ] || fail "it did not run just: $2"
}

printf 'scenario  verdict \na  pass\nb  inconclusive\n    the reason\nc  skipped\n%s\n\nPASS  all\n' \
    'write outage of 2 runs: min 1 ms' >"$work/profile"
echo 'PASS  all 7 checks passed' >"$work/single"
cat >"$work/parts" <<END
#!/bin/sh
echo '1 alone good . $source/tests/support/reports.sh; for _ in \$(seq 99); do count_healthy $work/single busy; done'
echo '1 alone profile . $source/tests/support/reports.sh; count_healthy $work/profile'
echo '1 alone bad test -e $work/fixed'
echo '1 alone slow test -z "\$PART_LIMIT_S" || sh -c "$work/slow; :"'
echo '1 alone lab/some echo 3 passed, 0 failed, 2 skipped'
echo '1 alone optional test -e $work/fixed || { echo 0 passed, 0 failed, 1 skipped; false; }'
END
printf '#!/bin/bash\ntrap "sleep 1; touch %s/cleaned" EXIT\nsleep 60\n' "$work" >"$work/slow"
chmod +x "$work/parts" "$work/slow"
commit first
first=$(git rev-parse --short=8 HEAD)

runs 2 '' SHARD=3/2
runs 2 '' ONLY=good SHARD=2/2
runs 1 slow ONLY=slow PART_LIMIT_S=3
[ -e "$work/cleaned" ] || fail "it did not wait for the part to clean up"
says '^\| slow .* timeout '
kind=soak runs 0 optional ONLY=optional RESULTS="$work/soak"
says '^0 passed, 0 failed, 1 skipped$'
runs 1 'profile slow optional' SHARD=2/2
says "^\| optional \| $first \| skipped \| 1 \|"
says '^\| slow .* pass on try 2 '
says '^\| good \| - \| not-run '
runs 1 'good bad lab/some optional'
says '^\| bad .* fail '
says '^\| lab/some .* pass \| 2 \|'
says '^4 passed, 2 failed, 0 skipped$'
says 'first attempts: 101, of which 99 on a busy host; 0 failed, 1 were inconclusive'

touch "$work/fixed" uncommitted
runs 2 ''
git add uncommitted
commit second
runs 0 'bad optional' SINCE="$first"
says "^\| good \| $first \| pass "
runs 0 good SINCE="$first" ONLY=^good
runs 0 'profile slow lab/some'
! grep -q "$first" "$RESULTS/table.md" || fail "the table has results of an earlier commit"

# Another try does not erase a run that failed. Only the soak has a quota of such runs.
sed -i 's/^a  pass/a  fail/' "$work/profile"
runs 0 profile ONLY=profile
sed -i 's/^a  fail/a  pass/; /^b /d' "$work/profile"
runs 0 profile ONLY=profile
runs 0 ''
kind=soak runs 1 ''
says '^FAIL: the soak needs 100 such runs'
says '; 1 failed, 2 were inconclusive'

# A fix clears the failure for the quota, but the first attempts stay as they were.
second=$(git rev-parse HEAD)
echo 'FAIL  durability' >"$work/single"
commit third
third=$(git rev-parse HEAD)
runs 0 good ONLY=good
echo 'PASS  all' >"$work/single"
commit fourth
runs 0 good ONLY=good SINCE="$third"
says 'first attempts: 99, .*; 99 failed'
says 'after the fixes: 99, .*; 0 failed'
runs 0 good ONLY=good SINCE="$second"
says 'first attempts: 101, .*; 0 failed'

# Parts of one stage that wait for each other end only if they run at once.
mkfifo "$work/pipe" "$work/priority"
cat >"$work/parts" <<END
#!/bin/sh
echo '3 alone after grep 19 $work/read'
echo '1 setup build test ! -e $work/broken'
echo '2 shared first cat $work/priority >$work/pipe'
echo '2 shared second cat $work/pipe >$work/read'
echo '2 background low nice >$work/priority'
END
runs 0 'build first second low after' LABS=2 PART_LIMIT_S=60
runs 0 build
touch "$work/broken"
runs 2 build ONLY=after
