#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# The proof that a fault bites, turned off on purpose: injections do nothing and report that all is well. Then every
# registered fault is inconclusive, and so is a run; with nothing turned off the same commands say that it bit.
# May run beside others.
. tests/support/lab.sh "$1/variants/kill" "t-noeffect-$$"

build=$1
arguments() { # FAULT: with which it can be injected in this lab
    case $1 in
    process.kill) echo --target node=n3,process=everything ;;
    process.freeze) echo --target node=n3,process=everything --for 1s ;;
    network.partition) echo --target node=n3 --with peers=n2 --for 1s ;;
    disk.fill | disk.freeze | disk.shutdown) echo --target node=n3 --for 1s ;;
    memory.limit) echo --target node=n3 --with memory=64MiB --for 1s ;;
    memory.oom) echo --target node=n3 --with process=checkpointer ;;
    cpu.limit) echo --target node=n3 --with cpu=1% --for 1s ;;
    cpu.burn) echo --target node=n3 --for 1s ;;
    memory.pressure) echo --target node=n3 --with usage=50% --with ramp=0s --for 2s ;;
    node.crash | node.power-loss) echo --target node=n3 --for 1s ;;
    node.isolate) echo --target node=n3 --for 1s ;;
    node.reboot | node.erase | node.torn-write) echo --target node=n3 ;;
    postgres.terminate) echo --target node=n3 ;;
    postgres.settings) echo --target node=n3 --with settings=work_mem=64kB --for 1s ;;
    postgres.connect-storm) echo --target node=n3 --for 1s ;;
    postgres.connections) echo --target node=n3 --with connections=4 --with hold=100ms --for 1s ;;
    postgres.multixact) echo --target node=n3 --with clients=4 --with updaters=2 --with reach=multixacts --for 2s ;;
    postgres.subtransactions | postgres.locks) echo --target node=n3 --with pause=100ms --for 3s ;;
    postgres.wal) echo --target node=n3 --with rate=1MiB/s --for 4s ;;
    postgres.multixact-members) echo --target node=n3 --with holders=3 --for 5s ;;
    postgres.query-memory | postgres.catalog | postgres.update | postgres.long-transaction) echo --target node=n3 --for 4s ;;
    postgres.vacuum | postgres.checkpoint) echo --target node=n3 --for 6s ;;
    postgres.logical-lag) echo --target node=n1 --for 3s ;; # of the primary
    postgres.cancel-commit | postgres.slot) echo --target node=n3 --for 3s ;;
    disk.limit) echo --target node=n3 --with read-iops=100 --for 2s ;;
    *) return 1 ;;
    esac
}
skip_injections() {
    "$build/tests/kill/kill_table" "$(realpath "$build/variants/kill")" --skip n1 n2 n3 "$lab" >"$work/skip" &
    skipping=$!
    until_ok 5 grep -q ready "$work/skip"
}
end_skipping() {
    kill "$skipping"
    wait "$skipping" 2>/dev/null || true
}

lab_up -t topologies/lab-quorum.yaml
write_everywhere n1 n2 n3
topology=$labs/$lab/topology.yaml
mapfile -t faults < <("$ordeal" faults --json | grep -oE '"name": ?"[a-z]+\.[a-z-]+"' | grep -oE '[a-z]+\.[a-z-]+')
[ "${#faults[@]}" -ge 4 ] || fail "the catalogue has only ${#faults[@]} faults"

on n3 psql -XAtq -U ordeal_admin -d postgres -c 'SELECT pg_sleep(600)' >"$work/visitor" 2>&1 </dev/null & # somebody to throw out
until_ok 10 sql n3 "SELECT 1 / count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
skip_injections
for fault in "${faults[@]}"; do
    case $fault in
    disk.remove) echo "not run: $fault: lab nodes have no NVMe device" && continue ;;
    archive.*) echo "not run: $fault: this lab has no archive" && continue ;;
    patroni.*) echo "not run: $fault: this lab has no Patroni" && continue ;;
    esac
    line=$(arguments "$fault") || fail "$fault has no line in arguments()"
    # shellcheck disable=SC2086
    expect 2 "$ordeal" inject "$fault" -t "$topology" $line
    says "n[13]: $fault: absent"
done
cat >"$work/scenario.yaml" <<END
schema: ordeal/scenario-1
title: A fault that does nothing
workload: { clients: 4, rate: 40/s }
probes: { interval: 100ms, direct-interval: 250ms, connections: 2 } # no outage is judged, and other tests have the machine, too
baseline: { for: 1s }
method:
  - name: freeze
    fault: process.freeze
    target: { role: standby, process: everything }
    for: 1s
checks: { durability: {} }
END
expect 2 "$ordeal" run "$work/scenario.yaml" -t "$topology" -o "$work/run"
says 'INCONCLUSIVE'
grep -q '"event":"fault.injected".*"effect":{"state":"absent"' "$work/run/journal.ndjson" || fail "it was seen to bite"

end_skipping
# it bites, and somebody takes it away before its end
"$ordeal" inject network.partition -t "$topology" --target node=n3 --with peers=n2 --for 3s >"$work/out" 2>&1 &
injecting=$!
until_ok 10 grep -q 'n3: network.partition: active' "$work/out"
on n3 nft flush ruleset
code=0
wait "$injecting" || code=$?
[ "$code" -eq 2 ] || fail "exit $code, not 2, though the fault did not last"
says "n3: network.partition: absent"

expect 0 "$ordeal" inject process.freeze -t "$topology" $(arguments process.freeze)
says "n3: process.freeze: active"
