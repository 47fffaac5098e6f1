#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 110 s
# alone: on a busy host the OOM killer takes more than one victim
# The worst moment with a long checkpoint_timeout and a large page cache.
oom=$(<scenarios/backend-oom-before-checkpoint.yaml) backup=$(<scenarios/backup-and-primary-loss.yaml)
. tests/support/loopback_cluster.sh "$@"

echo "${oom/clients: 8, rate: 300/clients: 1, rate: 20}" >oom.yaml
echo "$backup" >backup.yaml

prepare() { # CHECKPOINT_TIMEOUT MAX_WAL_SIZE WAL-RATE
    sql "ALTER SYSTEM SET checkpoint_timeout = '$1'" "ALTER SYSTEM SET max_wal_size = '$2'" \
        'ALTER SYSTEM SET checkpoint_completion_target = 0.9' 'ALTER SYSTEM SET log_checkpoints = on' \
        'SELECT pg_reload_conf()' CHECKPOINT
    { cat topology.yaml; echo "load: { table-size: 8MB, wal-rate: $3 }"; } >loaded.yaml
    rm -rf run
}

await_event() { # PATTERN
    until grep -qs "$1" run/journal.ndjson; do
        kill -0 $! || { echo "the journal lacks $1"; exit 1; }
        sleep 0.05
    done
}

case_long_interval() {
    prepare 30min 64GB 20MB/s
    ordeal_gives 0 'at most 58m takes about 55 min' plan oom.yaml -t loaded.yaml
    output_has 'about 65.3 GiB of WAL'
    ordeal_gives 4 "raise 'longest'" run oom.yaml -t loaded.yaml -o run
    prepare 1h 640GB 20MB/s
    ordeal_gives 0 'takes 116m' plan backup.yaml -t loaded.yaml
    prepare 30min 1GB 20MB/s
    ordeal_gives 0 'at most 30m takes about 1 min' plan oom.yaml -t loaded.yaml
}

requested_checkpoints() { grep -c 'checkpoint starting:.* force wait' volume/db1/log; }

# The wait begins with a checkpoint, so a time limit of one cycle is enough.
case_one_cycle() {
    local requested
    prepare 30s 1GB 1MB/s
    requested=$(requested_checkpoints)
    sed '/^method:/,$d' oom.yaml >wait.yaml
    printf '%s\n' 'method: [{ pause: 57s, wait-for: { probe: backlog.redo, at-least: 90%, at-most: 100% } }]' \
        'checks: { durability: {} }' >>wait.yaml
    ordeal_gives 0 'of the worst case' run wait.yaml -t loaded.yaml -o run
    grep -q '"step.waited".*"met":true' run/journal.ndjson || { cat out; exit 1; }
    [ "$(requested_checkpoints)" -gt "$requested" ] || { echo 'the wait began without a checkpoint'; exit 1; }
}

fill_cache() { # FILE: a hole is read without a disk
    truncate -s 2G "$1"
    (echo 0 >"$group/cgroup.procs" && exec cat "$1" >/dev/null)
}

# The cache fills before the run, and again during the wait.
case_page_cache() {
    local postmaster cached
    group=/sys/fs/cgroup/memory$(sed -n 's/^[0-9]*:memory://p' /proc/self/cgroup)/server
    if [[ $group != */nodes/server || $(stat -fc %T .) == tmpfs ]]; then
        echo 'not run: needs a memory cgroup of version 1, and /tmp on a disk'
        return
    fi
    mkdir "$group"
    postmaster=$(head -1 volume/db1/data/postmaster.pid)
    for pid in "$postmaster" $(<"/proc/$postmaster/task/$postmaster/children"); do
        echo "$pid" >"$group/cgroup.procs" || [ ! -d "/proc/$pid" ]
    done
    prepare 30s 1GB 1MB/s
    fill_cache before
    ordeal_gives 0 'of the worst case' run oom.yaml -t loaded.yaml -o run &
    await_event '"step.start".*"backlog"'
    fill_cache during
    until grep -q '"step.start".*"step":"oom"' run/journal.ndjson || ! kill -0 $!; do
        cached=$(awk '/^total_(in)?active_file/ { sum += $2 } END { print int(sum / 2^20) }' "$group/memory.stat")
        sleep 0.2
    done
    wait $!
    grep -q '"step.waited".*"met":true' run/journal.ndjson || { cat out; exit 1; }
    if grep 'could not be judged' out; then exit 1; fi
    echo "table: $cached MiB of page cache were left for the OOM kill to drop"
    [ "$cached" -le 1024 ]
    [ "$(<"$group/memory.limit_in_bytes")" = "$(<"$group/../memory.limit_in_bytes")" ]
}

run_cases long-interval page-cache + one-cycle -- "${@:2}"
