#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 35 s
# alone: it compares measured times
# The lever while faults are held: by a file on one node, and by command in the middle of a run whose primary is dead.
# And what the owner of a node forbids is refused before anything is changed.
. tests/support/lab.sh "$1" "t-halt-$$"
state=/var/lib/ordeal/agent

frozen='cat /proc/[0-9]*/status 2>/dev/null | grep -q "^State:.*(stopped)"'
cut_off='nft list tables | grep -q ordeal'
watch() { # NODE FAULT: in the background, looks at the node's kernel and writes down when the fault is gone
    : >"$work/$1.gone"
    on "$1" sh -c "$2 && echo there; while $2; do sleep 0.02; done; date +%s%N" >"$work/$1.gone" &
    watchers+=($!)
    until_ok 10 grep -q there "$work/$1.gone"
}
gone() { # START WHAT: all that is watched, within the second that is promised
    local took
    wait "${watchers[@]}"
    watchers=()
    took=$((($(tail -qn 1 "$work"/n?.gone | sort -n | tail -n 1) - $1) / 1000000))
    echo "table: $2: the last fault is gone after $took ms"
    [ "$took" -lt 1000 ] || { cat "$work"/*.err; fail "$2: $took ms, 1000 are allowed"; }
}
aborted() { # NAME REASON: what runs in the background ends for it
    local status=0
    wait "$pid" || status=$?
    [ "$status" -eq 3 ] && grep -qE "node [a-z][0-9] was halted by $2" "$work/$1.err" && return
    cat "$work/$1.err"
    fail "exit $status, not 3 for: $2"
}

lab_up
topology=$labs/$lab/topology.yaml
watchers=()

# ---- a file on one node ends what is under way on the others, too ----
"$ordeal" inject process.freeze -t "$topology" --target role=standby,mode=all,process=everything --for 2m \
    >"$work/file.out" 2>"$work/file.err" &
pid=$!
until_ok 20 grep -q 'n3: process.freeze: active' "$work/file.out"
watch n2 "$frozen"
watch n3 "$frozen"
start=$(date +%s%N)
on n2 sh -c "echo 'disk alarm' >$state/halt"
gone "$start" "lever file on one of two nodes"
aborted file 'root since 20.*: disk alarm'
expect 0 "$ordeal" status -t "$topology"
says '^n2 +halted by root since .*: disk alarm'
says 'the cluster is healthy'
expect 4 "$ordeal" run baseline -t "$topology" -o "$work/refused"
says 'n2: the emergency stop is active on this node, set by root at .*: disk alarm'
expect 0 "$ordeal" resume -t "$topology"
says 'n2 +released; it was halted by root'
says 'n1 +was not halted'

# ---- the command; the run may repair the halted cluster ----
cat >"$work/hold.yaml" <<'END'
schema: ordeal/scenario-1
title: Two faults are held, and the primary is dead
workload: { clients: 2, rate: 50/s }
baseline: { for: 1s }
method:
  - { name: freeze, fault: process.freeze, target: { node: n2, process: everything }, for: 120s }
  - { name: partition, fault: network.partition, target: n3, with: { peers: n1 }, for: 120s, with-step: freeze }
  - { name: kill, fault: process.kill, target: { node: n1, process: everything }, with-step: freeze }
checks: { durability: {} }
END
injected() { [ "$(grep -cs '"event":"fault.injected"' "$work/run/journal.ndjson")" = 3 ]; }
"$ordeal" run "$work/hold.yaml" -t "$topology" -o "$work/run" >"$work/run.out" 2>"$work/run.err" &
pid=$!
until_ok 40 injected
watch n2 "$frozen"
watch n3 "$cut_off"
start=$(date +%s%N)
expect 0 "$ordeal" halt -t "$topology" --reason drill
says '5 of 5 nodes are halted'
gone "$start" "ordeal halt"
aborted run '.*@.*: drill'
tail -n 1 "$work/run/journal.ndjson" | grep -q '"outcome":"aborted","clean":true' || fail "its end"
freeze=("$ordeal" inject process.freeze -t "$topology" --target "node=n3,process=postmaster" --for 1s)
expect 4 "${freeze[@]}"
says 'n3: the emergency stop is active on this node, set by .*: drill'
expect 0 "$ordeal" resume -t "$topology"

# ---- the owner's file ----
on n3 sh -c "echo 'production: yes' >>$state/policy.yaml"
expect 4 "$ordeal" run baseline -t "$topology" -o "$work/production"
says 'n3: this is a production node'
expect 4 "${freeze[@]}"
expect 0 "${freeze[@]}" --production
on n3 rm "$state/policy.yaml"
expect 4 "${freeze[@]}" --production
says 'n3: this node is not marked as a target'
