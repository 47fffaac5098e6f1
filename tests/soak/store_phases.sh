#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The archive's store hangs, has no room, or loses what it took, from some phase of a run on: the run ends in time,
# does not pass on what it could not read, finds what is lost, and leaves nothing behind.
#
# usage: tests/soak/store_phases.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-store-phases-$$"
PATH=$PATH:/var/cache/ordeal/bin
command -v versitygw >/dev/null || skip "versitygw is not installed: make s3 builds it"
. tests/support/archive.sh
sed "s#TOOL#auto#; s#, program: PROGRAM }#, storage: s3 }#; s/^  - { name: p1/  - { name: a1, zone: b, roles: [archive], volumes: { system: 1GiB } }\n&/" \
    "$work/lab.yaml" >"$work/now.yaml"
lab_up -t "$work/now.yaml"
sed 's/^archive: {/& backup-within: 12s, restore-within: 16s,/' "$labs/$lab/topology.yaml" >"$work/topology.yaml"
scenario "name: freeze, fault: process.freeze, target: { role: standby, process: walreceiver }, for: 1s, expect: { failover: no }"

# Nothing of this is a change of the store's node that the audit would name: a stopped process would be, and so would a new rule.
on a1 nft -f /dev/stdin <<END
table inet store {
    set hangs { type inet_service; }
    chain in {
        type filter hook input priority 0;
        tcp dport @hangs drop
    }
}
END
port_in() { on a1 nft "$1" element inet store "$2" '{ 9000 }'; } # add|delete SET
takes() { on a1 sh -c "prlimit --pid \$(pidof versitygw) --fsize=$1:"; } # BYTES of an object
forget() { # segments that come, for as long as there is a file of that name on the store's node
    on a1 sh -c 'cd /var/lib/ordeal; touch forgets; while [ -e forgets ]; do
        find store/buckets -type f -newer forgets -regextype egrep -regex ".*/[0-9A-F]{24}(-[0-9a-f]+)?\.[a-z0-9]+" -delete; sleep 0.05; done' &
    forgetting=$!
}
remember() {
    on a1 rm /var/lib/ordeal/forgets
    wait "$forgetting"
}
declare -A begin=([hangs]='port_in add hangs' [full]='takes 0' [lies]=forget)
declare -A end=([hangs]='port_in delete hangs' [full]='takes unlimited' [lies]=remember)
healthy() { "$ordeal" status -t "$work/topology.yaml" | grep -q 'the cluster is healthy'; }
drained() { [ "$(sql "$("$ordeal" status -t "$work/topology.yaml" | awk '$2 == "primary" { print $1 }')" \
    "SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'")" = 0 ]; }
is_in() { grep -q "\"phase\":\"$1\"" "$run/journal.ndjson"; }

from_phase() { # KIND PHASE EXIT-CODE
    local how=$1 phase=$2 run=$work/$1-$2 code=0 begun=$SECONDS running verdict node left
    timeout 150 "$ordeal" run "$work/scenario.yaml" -t "$work/topology.yaml" -o "$run" >"$run.out" 2>&1 &
    running=$!
    until_ok 60 is_in "$phase"
    eval "${begin[$how]}" >"$work/begin"
    wait "$running" || code=$?
    eval "${end[$how]}"
    [ "$code" -ne 124 ] || { cat "$run.out"; fail "$how from $phase on: the run hangs"; }
    verdict=$(head -n 1 "$run/summary.txt" | sed 's/  .*//')
    [ "$code" -eq "$3" ] || { cat "$run.out"; fail "$how from $phase on: exit $code"; }
    grep -q ', within ' "$run.out" || fail "$run: nobody says how long it waits"
    until_ok 60 healthy
    until_ok 60 drained
    for node in n1 n2 n3 c1 a1; do
        left=$(on "$node" sh -c 'ls -d /var/tmp/ordeal-* 2>/dev/null' || true)
        [ -z "$left" ] || fail "$how from $phase on: left on $node: $left"
    done
    printf 'table: %-6s %-10s %4s %4s s   %s\n' "$how" "$phase" "$code" $((SECONDS - begun)) "$verdict"
}

case_healthy() { run 0 well "$work/topology.yaml"; }

# Without its base backup a run is aborted. What could not be read decides nothing, and what never came is missing.
case_no_backup() { from_phase hangs prepare 3; }
case_hangs() { from_phase hangs method 2; }
case_full() { from_phase full method 1; }
case_lies() { from_phase lies method 1; }

# A standby that starts asks the archive before anybody else: with a store that hangs it does not come back, and the run says why.
case_restart() {
    scenario "name: kill, fault: process.kill, target: { role: standby, process: walreceiver }, expect: { failover: no }"
    sed -i 's/^recovery: .*/recovery: { timeout: 20s }/; s/^checks: .*/checks: { recovery: {} }/' "$work/scenario.yaml"
    port_in add hangs
    run 5 restarted "$work/topology.yaml"
    reason_is "$work/restarted" ' waiting for restore_command'
    port_in delete hangs
}

echo "table: store  from       exit   took   verdict"
run_cases healthy no-backup hangs full lies restart -- "${@:2}"
secret=$(on a1 sed -n 's/^ROOT_SECRET_KEY=//p' /var/lib/ordeal/store/environment)
[ ${#secret} -ge 20 ] || fail "the store has no key"
! grep -rlF "$secret" "$work" "$labs/$lab"/*.log || fail "the store's key is in a log"
