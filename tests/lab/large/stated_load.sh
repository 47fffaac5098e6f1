#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 100 s
# alone: it measures a WAL rate
# A stated WAL rate is met within 15%, also after a failover.
#
# usage: tests/lab/large/stated_load.sh BUILD
. tests/support/lab.sh "$1" "t-stated-$$"
. tests/support/consumers.sh

lab_up -t topologies/lab-patroni.yaml
cat >"$work/rate.sh" <<SH
bytes() { $ordeal lab exec --name $lab "\$1" -- psql -XAt -U ordeal_admin postgres \\
    -c "SELECT wal_bytes || ' ' || extract(epoch FROM now()) FROM pg_stat_wal WHERE NOT pg_is_in_recovery()"; }
all() { bytes n1; bytes n2; bytes n3; }
echo \$(all; sleep 20; all) | awk '{ print (\$3 - \$1) / (\$4 - \$2) / 2 ^ 20 }' >>$work/rates
SH
cat >"$work/switch.yaml" <<YAML
schema: ordeal/scenario-1
title: Measure the WAL rate before and after a switchover
method: [{ action: rate }, { switchover: yes }, { pause: until-healthy }, { action: rate }]
checks: { durability: {}, recovery: {} }
YAML
{ cat "$topology"; echo 'load: { wal-rate: 3MB/s }'; } >"$work/loaded.yaml"
expect 0 "$ordeal" run "$work/switch.yaml" -t "$work/loaded.yaml" -o "$work/met" --watch-for 0s --action "rate=sh $work/rate.sh"
awk '$1 >= 2.55 && $1 <= 3.45 { met++ } END { exit met != 2 }' "$work/rates" || fail "MiB/s: $(cat "$work/rates")"
