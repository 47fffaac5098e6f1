#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 30 s
# A `tail -f` on the primary's volume would keep it from being mounted again. The faults that unmount
# it are refused with the name of that process, and every member keeps its data.
# Without that process the scenario passes; the profile node shows that.
. tests/support/lab.sh "$1" "t-held-$$"

lab_up
topology=$labs/$lab/topology.yaml
data=$(sed -n 's/^  data: //p' "$topology")
sql n1 'CREATE TABLE kept AS SELECT generate_series(1, 100)'
on n1 tail -f "$data/PG_VERSION" >"$work/tail" 2>&1 &
until_ok 10 test -s "$work/tail"
pid=$(on n1 pgrep -x tail)
named="tail \(pid $pid\) holds $data/PG_VERSION"

expect 4 "$ordeal" run disk-vanished -t "$topology" -o "$work/held"
says "$named"
expect 4 "$ordeal" inject node.erase --target n1 -t "$topology"
says "$named"
expect 0 "$ordeal" status -t "$topology"
says 'the cluster is healthy'
says 'no fault is active'
for node in n1 n2 n3; do
    [ "$(sql $node 'SELECT count(*) FROM kept')" = 100 ] || fail "$node has lost its data"
done

on n1 kill "$pid"
