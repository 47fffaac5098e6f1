#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: unit
# Each test in the table "Promises" of README.md here is in the release check.
set -euo pipefail

# The part `check` has the tiers unit and fast.
released=$(tests/release/parts && TIER=fast tests/run --list)
named=$(sed -n '/^## Promises$/,/^## /{/^|/p}' tests/release/README.md | grep -oE '[[:alnum:]_/-]+\.(sh|c)\b') ||
    { echo "FAIL: tests/release/README.md names no test under Promises" && exit 1; }
status=0
for test in $named; do
    [ -f "$test" ] && grep -qwF "$test" <<<"$released" && continue
    echo "FAIL: $test tests a promise of the README, but is not in the release check"
    status=1
done
exit $status
