#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 80 s
# A failover on a lab whose names have capitals, dots and underscores, under each HA manager.
. tests/support/lab.sh "$1" Names_1.test

sed -e 's/name: n1, zone: a/name: PG_1.db, zone: DC_1/; s/name: n2,/name: Pg.2,/; s/name: c1/name: App_1/' \
    -e 's|^    max_connections|    TimeZone: Asia/Tokyo\n&|' topologies/lab-quorum.yaml >"$work/lab.yaml"
for manager in manual patroni; do
    lab_up -t "$work/lab.yaml" --manager $manager
    [ "$(sql Pg.2 'SHOW TimeZone')" = Asia/Tokyo ] || fail "TimeZone is not set under $manager"
    expect 0 "$ordeal" run primary-kill -t "$labs/$lab/topology.yaml" -o "$work/$manager"
    says 'process.kill on PG_1.db'
    expect 0 "$ordeal" lab down --name "$lab"
done
