#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 90 s
# A node takes longer to boot than an undo or the promised failover may. The topology's power-on
# command does nothing, and the test starts the node when it is time.
. tests/support/lab.sh "$1" "t-boot-$$"
. tests/support/calibration.sh

boot_after() { # NODE SECONDS
    until_ok 150 grep -qE "waiting for $1 to boot: $2 s" "$run.err"
    expect 0 "$ordeal" lab power on "$1" --name "$lab"
}

lab_up
another_topology -E -e 's|^(  "?on"?:) .*|\1 [/bin/true, "{node}"]|' -e 's/^boot-time:.*/boot-time: 3m/' \
    -e 's/(failover:) 30s/\1 10s/'

# Commits wait for the booting standby, which does not abort the run.
sql n1 "ALTER SYSTEM SET synchronous_standby_names = 'ANY 2 (n2, n3)'"
sql n1 'SELECT pg_reload_conf()' >/dev/null
name=standby run=$work/standby
sed 's/role: standby/node: n2/' scenarios/power-loss-standby.yaml >"$run.yaml"
begin
boot_after n2 '[34][0-9]'
finish 0

# The orchestrator dies while a node is off.
name=recover run=$work/recover
"$ordeal" inject node.crash --target n3 --for 60s -t "$topology" >"$run.out" 2>&1 &
until_ok 30 grep -q active "$run.out"
kill -KILL $!
"$ordeal" recover -t "$topology" >"$run.out" 2>"$run.err" &
pid=$!
boot_after n3 '[0-9]+'
finish 0
