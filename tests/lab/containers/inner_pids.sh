#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 210 s
# Processes of the host have the pids that the postmaster and the others have in their container,
# and the same user. Faults reach the container's processes, and those of the host get no signal.
. tests/support/containers.sh "$1" spilo

postmaster() { staging on pg-02 head -n 1 /srv/pg/pgroot/data/postmaster.pid; }
is_replaced() { host_reaches app-01 pg-02 && [ "$(postmaster)" != "$pid" ]; }

take_pids() {
    local pids
    staging healthy
    pid=$(postmaster)
    mapfile -t pids < <(inside pg-02 ls /proc | grep -x '[0-9]*')
    nsenter -t "$(cat "$root/pg-02/pid")" -p -n tests/support/tools/record-signals 5101 "${pids[@]}" >>"$work/signals" &
    until_ok 20 grep -x "has $pid" "$work/signals"
}

inject() { # FAULT OPTION...
    take_pids
    expect 0 site inject "$@"
    ! grep signal "$work/signals" || fail "a process of the host was signaled by: $*"
}

deploy_shape spilo
for method in signal cgroup; do
    inject process.freeze --target node=pg-02,process=everything --with method=$method --for 1s
done
inject process.kill --target node=pg-02,process=walreceiver --with signal=term
inject process.kill --target node=pg-02,process=patroni
for fault in process.kill memory.oom; do
    inject $fault --target node=pg-02,process=postmaster
    until_ok 90 is_replaced
done
take_pids
expect 0 site recover
expect 0 site undeploy --yes
! grep signal "$work/signals" || fail "a process of the host was signaled"

for signal in HUP STOP KILL; do # the recorder would have noticed
    staging on pg-02 kill -$signal "$pid"
    until_ok 20 grep -x "signal $pid $(kill -l $signal)" "$work/signals"
done
