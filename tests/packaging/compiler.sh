#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# make takes the first compiler that is new enough, installs clang-22 if there is none, and refuses an
# older one in one line. The compilers are stand-ins that only preprocess their version's macros.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

fail() { echo "FAIL: $*" && exit 1; }
run_make() { env -i PATH="$work:$PATH" make BUILD="$work/build" "$@" 2>&1; }
object=$work/build/lib/base/file.o

stand_in() { # NAME GCC-VERSION [CLANG-VERSION]
    printf '#!/bin/sh\n[ "$1" = -E ] && sed "s/__GNUC__/%s/; s/__clang_major__/%s/"\n' "$2" "${3-&}" |
        install /dev/stdin "$work/$1"
}

builds_with() { # COMPILER FLAG [ARGUMENT]...
    local commands
    commands=$(run_make -sn "$object" "${@:3}") || fail "$commands"
    grep -qE "^$1 .*-std=gnu23 .* $2 " <<<"$commands" || fail "not $1 with $2: $commands"
}

refuses() { # REASON [ARGUMENT]...
    local output
    ! output=$(run_make -j2 "${@:2}") || fail "make ${*:2} succeeded"
    [[ $output == *"GCC 16 or clang 22, $1;"*"apt-get install clang-22"* && $output != *$'\n'* ]] ||
        fail "not a refusal in one line: $output"
}

installs_clang() { [[ $(run_make -n deps) == *' clang-22 '* ]]; }

stand_in cc 15
stand_in gcc-16 15
stand_in clang 4 21
install /bin/false "$work/clang-22" # as if it were not installed
refuses 'and found neither'
installs_clang || fail "make deps installs no compiler"

stand_in clang-22 4 22
builds_with clang-22 -ftrivial-auto-var-init=zero
refuses 'not CC=cc' CC=cc
refuses 'not CC=clang' CC=clang
stand_in clang 4 23
builds_with clang -ftrivial-auto-var-init=zero
stand_in gcc-16 16
builds_with gcc-16 -fhardened
stand_in cc 17
builds_with cc -fhardened
builds_with clang -ftrivial-auto-var-init=zero CC=clang
! installs_clang || fail "make deps installs a compiler that is not needed"
