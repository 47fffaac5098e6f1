#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 120 s
# An archive is followed through a failover and restored from: with a stand-in for WAL-G, whose primary dies with segments that it
# has not archived; and with pgBackRest, to the moment right after it.
# An archive_command that lies is found out.
# EXTENT=full: also with WAL-G itself, to a time, and each of it and the stand-in reads a segment of the other.
# The example on the page of archive.command is run, too.
. tests/support/lab.sh "$1" "t-archive-$$"

. tests/support/archive.sh

# The example of the fault's page, which needs a server that writes.
run_example() {
    local example
    read -ra example < <(sed -n '/^## Example/,/^## Requirements/s/^ordeal //p' docs/faults/archive.command.md)
    on n1 pgbench -U ordeal_admin -i -q postgres >"$work/load" 2>&1
    on n1 pgbench -U ordeal_admin -n -R 50 -T 14 postgres >"$work/load" 2>&1 </dev/null &
    expect 0 "$ordeal" "${example[@]}" -t "$labs/$lab/topology.yaml"
    says '^n1: archive.command: active'
    wait $!
}

double=$work/double-bin/wal-g
install -D -m 755 tests/doubles/wal-g "$double" # the tree may be nobody's but root's
! in_full || first=run_example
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

kept=$work/kept.lz4
cp "$(find "$labs/$lab/archive/wal_005" -name '0000000?0000000000000002.lz4')" "$kept"
expect 0 "$ordeal" lab down --name "$lab"

at=method unseen=yes
from=earlier earlier=1 failover pgbackrest "$(command -v pgbackrest)" pgbackrest "$kill"
reported "$work/pgbackrest" '; a server was restored from it'
expect 0 "$ordeal" lab down --name "$lab"
in_full || exit 0

real=$(command -v wal-g) || {
    echo "not run: WAL-G itself: it is not installed"
    exit 0
}
at=time unseen=
failover wal-g "$real" wal-g "$kill"
name=$(basename "$(find "$labs/$lab/archive/wal_005" -name '0000000?0000000000000002.lz4')" .lz4)
on n2 install -m 755 /dev/stdin /tmp/double <"$double"
fetched() { # PROGRAM: a segment, by its checksum
    on n2 rm -f /tmp/segment
    on n2 runuser -u postgres -- "$1" --config /var/lib/ordeal/wal-g.yaml wal-fetch "$name" /tmp/segment
    on n2 sha256sum /tmp/segment
}
[ "$(fetched /run/ordeal/archiver/wal-g)" = "$(fetched /tmp/double)" ] || fail "the stand-in reads WAL-G's segment differently"
install -o postgres -m 600 "$kept" "$labs/$lab/archive/wal_005/0000000900000000000000FE.lz4"
name=0000000900000000000000FE
[ "$(fetched /run/ordeal/archiver/wal-g)" = "$(fetched /tmp/double)" ] || fail "WAL-G reads the stand-in's segment differently"
