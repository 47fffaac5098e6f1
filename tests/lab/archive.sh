#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 135 s
# An archive is followed through a failover and restored from: with a stand-in for WAL-G, whose primary dies with segments that it
# has not archived; and with pgBackRest, to the time right after it.
# An archive_command that lies is found out.
# The example on the page of archive.command is run, too.
. tests/support/lab.sh "$1" "t-archive-$$"

. tests/support/archive.sh

# The fault's example, which needs a server that writes.
run_example() {
    local example
    read -ra example < <("$ordeal" faults archive.command | sed -n 's/^  ordeal //p')
    on n1 pgbench -U ordeal_admin -i -q postgres >"$work/load" 2>&1
    on n1 pgbench -U ordeal_admin -n -R 50 -T 14 postgres >"$work/load" 2>&1 </dev/null &
    expect 0 "$ordeal" "${example[@]}" -t "$labs/$lab/topology.yaml"
    says '^n1: archive.command: active'
    wait $!
}

double=$work/double-bin/wal-g
install -D -m 755 tests/doubles/wal-g "$double" # the tree may be nobody's but root's
first=run_example
failover wal-g "$double" double "name: behind, fault: archive.command, target: { role: primary }, with: { kind: fail }, for: 8s" \
    "at: behind + 6s, $kill"
first=
reported "$work/double" '^  fault +process.kill [^:]*: active'

# ---- it says that all is well, and stores nothing ----
scenario "name: lie, fault: archive.command, target: { role: primary }, with: { kind: lie }, for: 8s"
sed 's/^archive: {/& restore-within: 20s,/' "$labs/$lab/topology.yaml" >"$work/topology.yaml" # half of it goes by for what never comes
run 1 lie "$work/topology.yaml"
reported "$work/lie" '^  archive +fail'
reported "$work/lie" 'recovery ended early without an error'
reported "$work/lie" 'is missing.*; wal-g reports: WAL segments .* are missing'

expect 0 "$ordeal" lab down --name "$lab"

at=time unseen=yes
from=earlier earlier=1 failover pgbackrest "$(command -v pgbackrest)" pgbackrest "$kill"
reported "$work/pgbackrest" '; a server was restored from it'
expect 0 "$ordeal" lab down --name "$lab"
