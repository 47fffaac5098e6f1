#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 150 s
# limit: 1800 s
# Under Docker, with Patroni as pid 1: a partition that independent clients confirm, and then a kill of the primary.
# EXTENT=full: also a partition and an OOM kill of the primary.
. tests/support/containers.sh "$1" docker

deploy_shape docker
says '^Not checked: failover-slow \(' # and nothing else; init cannot see the HAProxy of app-01
[ "$(inside pg-01 cat /proc/1/comm)" = patroni ] || fail "Patroni is not pid 1"
partition_outlasts_restart pg-02 pg-03
scenarios=(primary-kill)
! in_full || scenarios+=(primary-partition primary-oom)
for scenario in "${scenarios[@]}"; do
    expect 0 site run "$scenario"
    echo "table: $scenario: $(head -n 1 "$work/out")"
done
leaves_nothing
