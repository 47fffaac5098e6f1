#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 55 s
# alone: it compares measured times
# Ordeal does not cause the outage that it measures. The reference is one client that logs in and
# writes once a second: on a server with half a core, and on one whose logins take a second.
#
# usage: tests/calibration/small_server.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "small-$$"
. tests/support/calibration.sh

now_ms() { date +%s%3N; }

write() {
    # shellcheck disable=SC2016
    on c1 sh -c 'PGPASSWORD=$(cat /var/lib/ordeal/secrets/load.pass) PGCONNECT_TIMEOUT=10 exec psql -Xq \
        -h 10.77.0.1 -U ordeal_load -d ordeal -c "INSERT INTO other VALUES (1)"' 2>>"$work/client"
}

# Sets client_ms: from now until that client has written, if its first attempt is half a second away.
await_client() {
    local began
    began=$(now_ms)
    sleep 0.5
    until write; do sleep 1; done
    client_ms=$(($(now_ms) - began))
}

reports_the_same() { # WHAT
    local outage_ms
    outage_ms=$(sed -n 's/^    "outage_ms": \([0-9]*\).*/\1/p' "$run/result.json")
    table "$1" "an outage of $outage_ms ms" "within 1 s of the $client_ms ms of one client without Ordeal"
    [ $(((outage_ms - client_ms) ** 2)) -le 1000000 ] || wrong "the outages differ"
}

postmaster() { on n1 head -n 1 $pg_data/postmaster.pid; }

case_hang() {
    on n1 sh -c "kill -STOP $(postmaster); sleep 8; kill -CONT $(postmaster)" &
    await_client
    scenario hang 'failover-time: {}, single-writer: {}' <<'END'
method: [{ name: hang, fault: process.freeze, target: { role: primary, process: postmaster }, for: 8s }]
END
    begin
    finish 0
    reports_the_same "a hang of 8 s with half a core"
}

case_crash_restart() {
    on n1 pkill -KILL -f 'postgres: walwriter'
    await_client
    scenario crash 'failover-time: {}, single-writer: {}' <<'END'
method: [{ name: kill, fault: process.kill, target: { role: primary, process: walwriter } }]
END
    begin
    finish 0
    reports_the_same "a crash restart with half a core"
}

cpu() { # MICROSECONDS in each 100 ms, for the primary
    local group=/sys/fs/cgroup/cpu/ordeal-$lab/n1/postgres
    if [ -d "$group" ]; then
        echo "$1" >"$group/cpu.cfs_quota_us"
    else
        echo "$1 100000" >"/sys/fs/cgroup/ordeal-$lab/n1/postgres/cpu.max"
    fi
}

time_a_write() { # sets took_ms
    local began
    write
    began=$(now_ms)
    write
    took_ms=$(($(now_ms) - began))
}

# Ordeal may stop its load on such a server, and is then inconclusive. Nothing may fail.
costs_no_write() { # WHAT EXIT-CODES
    local written=0
    name=slow run=$work/slow
    rm -rf "$run"
    cp scenarios/baseline.yaml "$run.yaml"
    begin
    while kill -0 "$pid" 2>/dev/null; do
        write || wrong "the client lost a write after $written: $(tail -n 1 "$work/client")"
        written=$((written + 1))
        sleep 1
    done
    ended
    [[ $code == ["$2"] ]] || wrong "exit $code"
    [ "$code" -eq 0 ] || reason_is "$run" 'Ordeal stopped its load early'
    reported "$run" 'n1 is slow .* so Ordeal reduced its load'
    table "no fault; $1: a login and a write take $took_ms ms" "$written of $written writes, exit $code" \
        "no write is lost"
}

case_delayed_logins() {
    sql n1 'ALTER SYSTEM SET pre_auth_delay = 1'
    sql n1 'SELECT pg_reload_conf()' >/dev/null
    time_a_write
    costs_no_write pre_auth_delay 0
    sql n1 'ALTER SYSTEM RESET pre_auth_delay'
    sql n1 'SELECT pg_reload_conf()' >/dev/null
}

case_starved_logins() {
    local quota
    for quota in 4000 3000 2400 2000 1700 1400 1200 1000; do
        cpu "$quota"
        time_a_write
        [ "$took_ms" -lt 1000 ] || break
    done
    costs_no_write "$((quota / 100)) ms of CPU a second" 02
    cpu 50000
}

sed 's/cpu: 200%/cpu: 50%/' topologies/lab-quorum.yaml >"$work/lab.yaml"
lab_up -t "$work/lab.yaml"
the_topology
behind n1 'CREATE TABLE other (n int); GRANT INSERT ON other TO ordeal_load'
run_cases hang crash-restart + delayed-logins starved-logins -- "${@:2}"
