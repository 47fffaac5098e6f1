#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 70 s
# pgBackRest with its settings in conf.d; its errors reach the report, and its output the run directory.
. tests/support/lab.sh "$1" "t-pgbackrest-$$"
. tests/support/archive.sh
sed "s#TOOL#pgbackrest#; s#PROGRAM#$(command -v pgbackrest)#" "$work/lab.yaml" >"$work/now.yaml"
lab_up -t "$work/now.yaml"
config=$(grep -o '/[^ "]*/pgbackrest\.conf' "$labs/$lab/topology.yaml")
included=${config%/*}/conf.d/all.conf
for node in n1 n2 n3 c1; do
    on $node sh -c "mkdir -m 755 ${included%/*} && cp -p $config $included && : >$config"
done
scenario 'pause: 1s'
run 0 included

on n1 sh -c "echo 'pg1-database=nowhere password=hunter2' >>$included"
"$ordeal" run "$work/scenario.yaml" -t "$labs/$lab/topology.yaml" -o "$work/failing" >"$work/said" 2>&1 &&
    fail "a run without a backup passed"
tr -s ' \n' ' ' <"$work/said" | grep -q 'database "nowhere.* does not exist\|dbname=.nowhere' ||
    fail "pgBackRest's error is not in the message: $(cat "$work/said")"
grep -q 'ERROR: \[056\]' "$work/failing/logs/n1-programs.log" || fail "its output was not kept"
! grep -r hunter2 "$work/failing" "$work/said" || fail "a password was not redacted"
on n1 sed -i /^pg1-database/d "$included"

on c1 sed -i 's#^repo1-path=.*#repo1-path=/root/unreadable#' "$included"
sed -i 's/^checks:.*/checks: { backup: {} }/' "$work/scenario.yaml"
run 4 unreadable
says 'status 99.*Permission denied'
