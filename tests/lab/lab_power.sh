#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 30 s
# alone: three power cuts must fall within 5 ms
# off, cut and on: a dead host sends nothing, what was committed survives, what nobody synced survives an `off`
# but not a `cut`, and a boot is a boot.
. tests/support/lab.sh "$1" "t-power-$$"

power() { expect 0 "$ordeal" lab power "$1" "$2" --name "$lab"; }
boot_id() { on "$1" cat /proc/sys/kernel/random/boot_id; }
answers() { "$ordeal" lab status --name "$lab" | grep -qE "^$1 .*$2"; }
loops() { cat /sys/block/loop*/loop/backing_file 2>/dev/null | grep -F "/$lab/$1/" || true; }
streaming() { [ "$(sql n1 "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'")" = "$1" ]; }

lab_up
sql n1 "CREATE TABLE kept (word text)"
before=$(boot_id n1)

# ---- off: a silent end ----
on c1 sh -c 'PGPASSWORD=$(cat /var/lib/ordeal/secrets/load.pass) exec psql -XAtq -h 10.77.0.2 -U ordeal_load \
    -d ordeal -c "SELECT pg_sleep(120)"' >/dev/null 2>&1 &
until_ok 10 sh -c "$ordeal lab exec --name $lab c1 -- ss -tnH state established dst 10.77.0.2 | grep -q 5432"
on n2 sh -c 'echo unsynced >/var/lib/postgresql/off-test'
power off n2
[ -z "$(loops n2)" ] || fail "loop devices after off: $(loops n2)"
expect 1 on p1 ip link show n2
on c1 ss -tnH state established dst 10.77.0.2 | grep -q 5432 || fail "the client was told that n2 died"
expect 4 on n2 true
says 'n2 is off'
answers n2 'off .* down$' || fail "status of a node that is off"
power off n2 # again: fine
sql n1 "INSERT INTO kept VALUES ('with n2 off')"
power on n2
boot=$(boot_id n2)
power on n2 # again: fine, and no second boot
[ "$(boot_id n2)" = "$boot" ] || fail "a second 'on' booted n2 again"
until_ok 10 answers n2 'answers +down$' # the agent is back, PostgreSQL is left to the HA manager
[ "$(on n2 cat /var/lib/postgresql/off-test)" = unsynced ] || fail "off lost a file: it is not cut"
start_postgres n2
until_ok 10 streaming 2

# ---- cut: what nobody synced is gone ----
for volume in /var/lib/ordeal /var/lib/postgresql; do
    on n1 sh -c "echo durable >$volume/synced && sync $volume/synced"
done
sql n1 "INSERT INTO kept VALUES ('before the cut')"
on n1 sh -c 'echo volatile | tee /var/lib/ordeal/unsynced /var/lib/postgresql/unsynced >/dev/null'
power cut n1
[ -z "$(loops n1)" ] || fail "loop devices after cut: $(loops n1)"
power on n1
for volume in /var/lib/ordeal /var/lib/postgresql; do
    [ "$(on n1 cat $volume/synced)" = durable ] || fail "$volume lost a synced file"
    ! on n1 grep -qs volatile $volume/unsynced || fail "$volume kept what nobody synced: the power was not cut"
done
after=$(boot_id n1)
[ "$before" != "$after" ] || fail "the boot id is the same after a boot"
[ "$(on n1 sh -c 'echo $$')" -gt 2000 ] || fail "pids begin where they began before"
until_ok 10 answers n1 'answers +down$'
start_postgres n1
on n1 grep -q 'database system was not properly shut down' /var/lib/postgresql/$pg_version/log/postgresql.log ||
    fail "no crash recovery after a cut"
[ "$(sql n1 "SELECT string_agg(word, ',' ORDER BY word) FROM kept")" = "before the cut,with n2 off" ] ||
    fail "rows: $(sql n1 'SELECT * FROM kept')"
until_ok 10 streaming 2
sql n1 "INSERT INTO kept VALUES ('after the cut')"

# ---- off while PostgreSQL is frozen: frozen processes die only when thawed ----
freezer=/sys/fs/cgroup/freezer/ordeal-$lab/n3/postgres/freezer.state
if [ -e "$freezer" ]; then
    echo FROZEN >"$freezer"
else
    echo 1 >"/sys/fs/cgroup/ordeal-$lab/n3/postgres/cgroup.freeze"
fi
power off n3
power on n3
until_ok 10 answers n3 'answers +down$'

# ---- the agent comes back when it is killed; the power node has no switch ----
agent_of='for p in /proc/[0-9]*; do
    tr "\0" " " <$p/cmdline | grep -q -- "--node n2" && grep -q ") . 1 " $p/stat && basename $p; done 2>/dev/null | head -n 1'
pid=$(on n2 sh -c "$agent_of")
on n2 kill -9 "$pid"
until_ok 10 sh -c "test -n \"\$($ordeal lab exec --name $lab n2 -- sh -c '$agent_of')\""
until_ok 10 answers n2 'answers'
expect 4 "$ordeal" lab power off p1 --name "$lab"
says 'no node "p1" that can be powered on or off'
expect 64 "$ordeal" lab power maybe n1 --name "$lab"
says 'expected off, cut or on'

# ---- several nodes at one instant ----
at=$(awk '{ printf "%.0f", ($1 + 0.5) * 1e9 }' /proc/uptime)
cuts=()
for node in n1 n2 n3; do
    "$ordeal" lab power cut "$node" --at "$at" --name "$lab" >/dev/null &
    cuts+=($!)
done
for cut in "${cuts[@]}"; do wait "$cut" || fail "a cut at an instant failed"; done
"$ordeal" lab status --name "$lab" --json | grep -oE '"lost_ns": ?[1-9][0-9]*' | grep -oE '[0-9]+$' | sort -n >"$work/lost"
read -r spread_us late_us < <(awk -v at="$at" 'NR == 1 { first = $1 } END { printf "%d %d\n", ($1 - first) / 1000, ($1 - at) / 1000 }' "$work/lost")
[ "$(wc -l <"$work/lost")" -eq 3 ] || fail "not three nodes were cut"
[ "$late_us" -ge 0 ] || fail "cut before the instant: $late_us us"
[ "$spread_us" -le 5000 ] || fail "three nodes lost their power within $spread_us us, not 5000"
echo "summary: three nodes lost their power within $spread_us us"
expect 64 "$ordeal" lab power cut n1 --at soon --name "$lab"
says 'at takes nanoseconds'

# ---- down while a volume is frozen, with a writer that waits for it: it could not die ----
power on n2
on n2 fsfreeze --freeze /var/lib/postgresql
on n2 touch /var/lib/postgresql/late &
writer=$!
until_ok 5 on n2 sh -c 'grep -qs "^State:.D" /proc/[0-9]*/status'
started=$SECONDS
expect 0 "$ordeal" lab down --name "$lab"
[ $((SECONDS - started)) -lt 10 ] || fail "down took $((SECONDS - started)) s"
wait "$writer" || true
