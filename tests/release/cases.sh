#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: unit
# The release check and the soak divide the cases of a script between them, and lose none.
set -euo pipefail
. tests/support/assertions.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

script='. tests/support/assertions.sh; case_a_b() { echo "ran $1"; [ "$1" != "${BAD-}" ]; }; run_cases "$@"'
runs() { # CODE EXTENT ARGUMENTS-OF-THE-CASES-THAT-RUN [CASE]
    expect "$1" env EXTENT="$2" bash -euc "$script" - a-b:1 a-b:2 + a-b:3 -- "${@:4}"
    [ "$(sed -n 's/^ran //p' "$work/out" | xargs)" = "$3" ] || fail "EXTENT=$2 did not run just: $3"
}

runs 0 '' '1 2'
runs 0 soak 3
runs 0 full '1 2 3'
runs 0 '' 3 a-b:3
BAD=2 runs 1 full '1 2'
runs 1 '' '' other
says 'there is no case other; the cases are: a-b:1 a-b:2 a-b:3'
