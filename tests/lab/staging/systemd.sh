#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 1400 s
# alone: it keeps all CPUs busy
# limit: 3600 s
# Kills, memory and limits of a Patroni cluster whose primary is an emulated Debian machine with
# systemd and cgroup v2. Its unit is Debian's unless a case changes it.
# Each case leaves the machine as it found it.
#
# usage: tests/lab/staging/systemd.sh BUILD [CASE...]
. tests/support/staging.sh "$1"
. tests/support/machine.sh

# shellcheck disable=SC2053
limit_is() { [[ $(machine cat "/sys/fs/cgroup/system.slice/patroni.service/$1") == $2 ]]; } # FILE PATTERN

certify_memory() { # EXIT_CODE SCENARIOS [,PART]
    certificate=$root/runner/results/certificate-$SECONDS
    printf 'schema: ordeal/profile-1\ntitle: Memory\nscenarios: [%s]\n' "$2" >"$root/runner/slow/memory.yaml"
    make_machine_primary
    expect "$1" site certify -v --profile slow/memory.yaml -o "$certificate" \
        --without "multixact,connection-storm,node-kill,archive${3-}"
    echo "table: certify $2: $(head -n 1 "$work/out")"
}

survives_reload() { # FILE PATTERN FAULT PARAMETER
    local before
    before=$(machine cat /sys/fs/cgroup/system.slice/patroni.service/cgroup.controllers)
    begin inject "$3" --target pg-03 --with "$4" --for 40s
    until_ok 60 has_started "$3:"
    machine systemctl daemon-reload
    limit_is "$1" "$2" || fail "$3 has ended with a daemon-reload"
    wait "$background" || true # an idle server need not reach the limit
    has_started 'undone: absent' || { cat "$work/background"; fail "$3 was not undone"; }
    limit_is cgroup.controllers "$before" || fail "$3 has left a controller"
    machine systemctl daemon-reload
    ! limit_is "$1" "$2" 2>/dev/null || fail "$3 has stayed"
}

stock_unit() {
    make_machine_primary
    expect 0 site doctor
    says 'patroni.service is stopped by an OOM kill'
    says 'OOMPolicy=continue'
    expect 0 site plan slow/primary-oom.yaml
    says 'systemd stop patroni.service .OOMPolicy=stop.; systemd restarts'
    expect 0 site plan slow/memory-to-swap.yaml
    says 'limits the cgroup to [0-9]+ MiB'
    says 'the ramp allocates'
}

oomd() { # O16
    make_machine_primary
    machine systemctl set-property --runtime system.slice ManagedOOMMemoryPressure=kill
    expect 0 site plan slow/memory-to-swap.yaml
    ! grep -q oomd "$work/out" || fail "it warns of a systemd-oomd that does not run"
    machine systemctl start systemd-oomd
    until_ok 30 eval 'machine oomctl | grep -q "Path: /system.slice$"'
    expect 0 site plan slow/memory-to-swap.yaml
    says 'systemd-oomd watches -.slice' # Debian's default, for swap
    machine systemctl set-property --runtime -- -.slice ManagedOOMSwap=auto
    expect 0 site plan slow/memory-to-swap.yaml
    says 'systemd-oomd watches system.slice'
    machine systemctl stop systemd-oomd.socket systemd-oomd
    machine systemctl revert -- -.slice system.slice
}

swapping_and_postmaster_oom() {
    certify_memory 0 'memory-to-swap, primary-oom'
    says 'memory-to-swap +pass'
    says 'primary-oom +pass'
    grep -q 'has limited the cgroup' "$certificate/runs/01-memory-to-swap/report.html" ||
        fail "the report does not name the limit"
    limit_is memory.max max || fail "the limit has stayed"
}

backend_oom() {
    derive primary-oom backend-oom 's/process: postmaster/process: backend/'
    run_on_machine 0 backend-oom
    says "systemd is stopping PostgreSQL's unit"
}

patroni_kill() { run_on_machine 0 patroni-kill; }

limits() {
    survives_reload memory.max 536870912 memory.limit memory=512MiB
    survives_reload cpu.max '90000 100000' cpu.limit cpu=90%
    survives_reload io.max '*wiops=500' disk.limit write-iops=500
}

unit_that_stays_down() {
    local scenario
    set_unit Restart=no
    derive primary-oom backend-oom 's/process: postmaster/process: backend/'
    make_machine_primary
    expect 0 site doctor
    says 'stays down after patroni is killed'
    says 'Restart=on-failure'
    expect 0 site plan slow/patroni-kill.yaml
    says 'PostgreSQL keeps running without patroni'
    says 'Restart=no'
    for scenario in patroni-kill backend-oom; do
        run_on_machine 1 "$scenario"
        says '^FAIL +recovery: Ordeal had to start patroni.service on pg-03.*Restart=on-failure.*override.conf'
        [ "$(machine systemctl is-active patroni)" = active ] || fail "Patroni is down"
    done
    staging healthy
    expect 0 site inject memory.oom --target pg-03 --with process=checkpointer
    says 'started patroni.service'
    set_unit
}

strict_overcommit() {
    set_unit OOMPolicy=continue
    staging healthy
    machine sysctl -q vm.overcommit_memory=2 vm.overcommit_ratio=0
    expect 0 site inject memory.oom --target pg-03 --with process=checkpointer
    says 'is recovering'
    machine sysctl -q vm.overcommit_memory=0 vm.overcommit_ratio=50
    set_unit
}

without_swap() {
    machine swapoff -a
    certify_memory 2 memory-to-swap ,oom
    says 'memory-to-swap +skipped'
    certify_memory 0 memory-to-swap
    grep -q 'no swap was available' "$certificate/certificate.html" || fail "the certificate does not say so"
    machine swapon -a
}

[ $# -gt 1 ] || set -- "$1" stock_unit oomd swapping_and_postmaster_oom backend_oom patroni_kill limits \
    unit_that_stays_down strict_overcommit without_swap
test_machine "${@:2}"
