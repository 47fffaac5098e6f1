#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 220 s
# What the releases 6f6187e4 and 1db0f6c6 have deployed can be removed, and can be upgraded with its
# own topology, policies and certificates. A second argument names one release.
. tests/support/staging.sh "$1"
. tests/support/releases.sh

declare -A scenarios=([6f6187e4]=standby-loss [1db0f6c6]=primary-kill)

staging_up
snapshot before
for commit in ${2-6f6187e4 1db0f6c6}; do
    build_release "$commit"
    ordeal=$released init_site
    ordeal=$released expect 0 site deploy --yes
    expect 0 site undeploy --yes
    is_as before

    ordeal=$released expect 0 site deploy --yes
    expect 0 site deploy --yes
    for host in "${hosts[@]}"; do
        says "$host: ready"
        [ "$(staging on "$host" /opt/ordeal/ordeald --version)" = "$("${ordeal}d" --version)" ] ||
            fail "$host has the agent of $commit"
    done
    expect 0 site run "${scenarios[$commit]}" -o "results-$commit"
    expect 0 site undeploy --yes
    is_as before
    rm -r "$root/runner/site"
    staging healthy
done
