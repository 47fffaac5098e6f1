#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 150 s
# limit: 1800 s
# Under Docker, with Patroni as pid 1: a partition that independent clients confirm, and then a kill of the primary.
. tests/support/containers.sh "$1" docker

deploy_shape docker
says '^Not checked: failover-slow, zone-loss \(' # and nothing else; init sees neither the HAProxy of app-01 nor zones
members_agree site doctor
[ "$(inside pg-01 cat /proc/1/comm)" = patroni ] || fail "Patroni is not pid 1"
partition_outlasts_restart pg-02 pg-03
expect 0 site run primary-kill
echo "table: primary-kill: $(head -n 1 "$work/out")"
leaves_nothing
