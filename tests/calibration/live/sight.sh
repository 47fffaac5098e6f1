# SPDX-License-Identifier: MIT
# The client node cannot see: what was not looked at is never a pass.

killed_primary() { # NAME [LIMIT]
    scenario "$1" "durability: {}, failover-time: { ${2:+max: $2} }, single-writer: {}" <<'END_METHOD'
method:
  - { name: kill, fault: process.kill, target: { role: primary, process: everything }, expect: { failover: yes } }
END_METHOD
}

# ---- starved of CPU ----

client_cpu() { # QUOTA-US PERIOD-US, for everything on the client node
    local group=/sys/fs/cgroup/cpu/ordeal-$lab/c1
    [ -d "$group" ] || group=/sys/fs/cgroup/ordeal-$lab/c1
    if [ -e "$group/cpu.cfs_quota_us" ]; then
        echo "$2" >"$group/cpu.cfs_period_us"
        echo "$1" >"$group/cpu.cfs_quota_us"
    else
        echo "${1/#-1/max} $2" >"$group/cpu.max"
    fi
}

case_starved_client() {
    killed_primary starved-client 1s # the outage is longer, but nobody sees it
    begin
    until_ok 60 journal_has '"phase":"method"'
    client_cpu 10000 1000000
    until_ok 60 journal_has '"event":"ha.route"'
    client_cpu -1 100000
    finish 2
    check_says failover-time inconclusive 'the client host was busy, and the load stalled for [0-9]+ ms'
    nothing_but
    table "the client node has 1 % of a CPU during the outage" \
        "$(of_check failover-time text | grep -oE 'the load stalled for [0-9]+ ms' | head -n 1), inconclusive, exit 2" \
        "inconclusive, never pass"
}

# ---- the whole host stalls while the old primary is down ----

stall_with() { # COMMAND...: it runs while the probes and the sampler of the old primary stand still
    local node each
    node=$(primary_now)
    killed_primary "stalled-host-$1"
    begin
    until_ok 60 journal_has '"event":"ha.route"'
    sleep 0.5
    for each in c1 "$node"; do on "$each" pkill -STOP -x ordeald; done
    "$1" "$node"
    for each in c1 "$node"; do on "$each" pkill -CONT -x ordeald; done
    ended
}

stays_down() { sleep 0.7; }
comes_and_goes() { # NODE
    start_postgres "$1"
    as_postgres "$1" "$bin/pg_ctl" -D "$data" -s -m immediate stop
    sleep 0.4
}

case_stalled_host() {
    stall_with stays_down
    check_says single-writer pass 'one writer at a time'
    stall_with comes_and_goes
    check_says single-writer inconclusive 'the direct probes stalled for [0-9]+ ms, and n. and n. could both'
    table "the host stalls, and the old primary runs meanwhile" "inconclusive; pass if it stays down" "inconclusive, never pass"
}

# ---- a load worker is killed ----

first_worker() { # the worker's flusher has its ledger open, too: it is the younger one
    on c1 find /proc -maxdepth 2 -name maps -exec grep -l 'worker-1.ledger' {} + 2>/dev/null |
        grep -o '[0-9]*' | sort -n | head -n 1
}

case_killed_worker() {
    local worker
    killed_primary killed-worker
    begin
    until_ok 60 journal_has '"event":"fault.injected"'
    worker=$(first_worker)
    on c1 kill -KILL "$worker"
    finish 2
    classes_again
    [ "$gaps" -eq 0 ] || wrong "the ledger has a hole: $numbers"
    reported "$run" 'the load worker of .* did not exit cleanly'
    nothing_but
    table "a load worker killed by SIGKILL during the outage" \
        "no gap, lost $(found lost) of $acked, inconclusive, exit 2" "no gap, inconclusive"
}
