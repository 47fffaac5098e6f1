#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# What users could write against the last release still works; see interfaces.py.
# The PKI directory of each release opens.
. tests/support/lab.sh "$1" unused
. tests/support/releases.sh

build_release "${releases[-1]}"
/usr/bin/python3 tests/compatibility/interfaces.py "$release_tree" "$ordeal" | sed 's/^/table: /'

for commit in "${releases[@]}"; do
    build_release "$commit"
    pki=$work/pki-$commit
    expect 0 "$ordeal" validate "$release_tree"/scenarios/*.yaml "$release_tree"/topologies/lab-*.yaml
    expect 0 "$released" pki init "$pki"
    expect 0 "$released" pki issue "$pki" n1 --role agent
    expect 0 "$ordeal" pki issue "$pki" n2 --role agent
    for node in n1 n2; do
        expect 0 "$ordeal" pki show "$pki/$node.crt"
        says "$node"
        expect 0 openssl verify -CAfile "$pki/ca.crt" "$pki/$node.crt"
    done
done
