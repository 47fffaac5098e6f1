#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: unit
# The release check fits into two hours on two cores, and has each test that README.md names under
# "Promises". Each other test script is in the soak.
set -euo pipefail
. tests/support/assertions.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

tests/release/parts >"$work/parts"
! grep -vE '^$| # takes: [1-9][0-9]* s$' "$work/parts" || fail "these parts of the release check state no duration"
seconds=$(awk 'NF { sum += $(NF - 1) / ($2 == "shared" ? 2 : 1) } END { printf "%d", sum }' "$work/parts")
[ "$seconds" -le 7200 ] || fail "the release check takes $seconds s, which is over two hours; give a script the tier soak"
echo "table: the parts of the release check add up to $(((seconds + 59) / 60)) minutes"

# The part `check` has the tiers unit and fast.
{ cat "$work/parts" && TIER=fast tests/run --list; } >"$work/release"
promised=$(sed -n '/^## Promises$/,/^## /{/^|/p}' tests/release/README.md | grep -oE '[[:alnum:]_/-]+\.(sh|c)\b') ||
    fail "tests/release/README.md names no test under Promises"
for test in $promised; do
    [ -f "$test" ] && grep -qwF "$test" "$work/release" || fail "$test tests a promise, but is not in the release check"
done

# A script that begins with #! is a test, with or without a tier, except in the directories of helpers.
{ cat "$work/release" && N=1 tests/soak/parts && cat tests/vm/run; } >"$work/suites"
scripts=$(find tests -name '*.sh' ! -path 'tests/support/*' ! -path 'tests/sanitizer/*' \
    -exec awk 'FNR == 1 && /^#!/ { print FILENAME }' {} +)
! grep -vxFf <(grep -oE 'tests/[[:alnum:]_/-]+\.sh' "$work/suites") <<<"$scripts" || fail "no suite runs these scripts"
