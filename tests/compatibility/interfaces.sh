#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 20 s
# What users could write against each release still works; see interfaces.py.
. tests/support/lab.sh "$1" unused
. tests/support/releases.sh

for commit in "${releases[@]}"; do
    build_release "$commit"
    /usr/bin/python3 tests/compatibility/interfaces.py "$release_tree" "$ordeal" "$work/pki-$commit" |
        sed "s/^/table: $commit: /"
done
