#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 120 s
# The scenario flushes stops if the power driver erases drives, and fails if all drives drop flushed writes.
# tests/lab/certificate/storage.sh has the runs that pass.
. tests/support/lab.sh "$1" "t-flushes-$$"
topology=$labs/$lab/topology.yaml

start_run() { # NAME
    journal=$work/$1/journal.ndjson
    "$ordeal" run "$work/flushes.yaml" -t "$topology" -o "$work/$1" >"$work/run.out" 2>&1 &
}

ends_with() { # CODE
    local code=0
    wait $! || code=$?
    tee "$work/out" <"$work/run.out"
    [ $code -eq "$1" ] || fail "exit $code, not $1"
}

has_events() { [ "$(grep -c "\"event\":\"$2\".*\"step\":\"$3\"" "$journal")" -eq "$1" ]; } # COUNT EVENT STEP

sed 's/^promise:.*/&\nstorage: disk/' topologies/lab-quorum.yaml >"$work/lab.yaml"
sed 's/{ role: standby }/n3/; s/^    for: 3s/    for: 8s/; s/pause: 6s/pause: 15s/' scenarios/flushes.yaml >"$work/flushes.yaml"
lab_up -t "$work/lab.yaml"
expect 4 "$ordeal" run flushes -t "$(as_external)" -o "$work/refused"
says 'needs --risk-all-data'

# The standby comes back without its data, and is rebuilt.
start_run erased
until_ok 60 has_events 1 fault.injected trial
mkdir "$work/volume"
# shellcheck disable=SC2016
unshare -m sh -c 'mount -o loop "$1" "$2" && rm -r "$2"/*/main/* && umount "$2"' - "$labs/$lab/n3/data.img" "$work/volume"
ends_with 2
says 'n3 has not returned from node.power-loss with its own data directory'
has_events 0 fault.inject cut || fail "all nodes lost power"

# Each drive comes back as it was some seconds before the cut.
start_run dropped
until_ok 90 has_events 1 step.start load
for node in n3 n2 n1; do
    on $node fsfreeze -f /var/lib/postgresql
    cp --sparse=always "$labs/$lab/$node/data.img" "$labs/$lab/$node/earlier.img"
    on $node fsfreeze -u /var/lib/postgresql
done
until_ok 60 has_events 3 fault.injected cut
for node in n1 n2 n3; do mv "$labs/$lab/$node/earlier.img" "$labs/$lab/$node/data.img"; done
ends_with 1
says 'durability: lost [0-9]+ of'
