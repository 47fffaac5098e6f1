#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# alone: it compiles on all CPUs
# What the release 6f6187e4 has deployed can be removed, and can be upgraded with its own topology
# and certificates.
. tests/support/staging.sh "$1"
. tests/support/releases.sh

build_release 6f6187e4
staging_up
snapshot before
ordeal=$released init_site
ordeal=$released expect 0 site deploy --yes
expect 0 site undeploy --yes
is_as before

ordeal=$released expect 0 site deploy --yes
expect 0 site deploy --yes
for host in "${hosts[@]}"; do
    [ "$(staging on "$host" /opt/ordeal/ordeald --version)" = "$("${ordeal}d" --version)" ] || fail "$host has the old agent"
done
expect 0 site run standby-loss -o results
expect 0 site undeploy --yes
is_as before
