# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154,SC2034
# The cases of tests/lab/staging/machine.sh. Each leaves the machine as it found it.
machine_cases=(stock_unit slow_boot swapped_drives leftover_after_boot swapping_and_postmaster_oom backend_oom
    patroni_kill limits unit_that_stays_down strict_overcommit without_swap lost_drive device_mapper_and_power_loss)
volume=/var/lib/postgresql

derive() { sed "$3" "$root/runner/slow/$1.yaml" >"$root/runner/slow/$2.yaml"; } # SCENARIO NAME SED_SCRIPT
# shellcheck disable=SC2053
limit_is() { [[ $(machine cat "/sys/fs/cgroup/system.slice/patroni.service/$1") == $2 ]]; } # FILE PATTERN
data_drive() { machine findmnt -no SOURCE "$volume"; }
has_started() { grep -q "$1" "$work/background"; }

# The command runs beside the caller until `finish`.
begin() {
    site "$@" >"$work/background" 2>&1 &
    background=$!
}

finish() { # EXIT_CODE
    local code=0
    wait "$background" || code=$?
    [ "$code" -eq "$1" ] || { cat "$work/background"; fail "exit $code, not $1"; }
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

slow_boot() {
    staging firmware 280 data swap
    run_on_machine 0 primary-crash
    says 'waiting for pg-03 to boot: 2[89][0-9] s'
    staging firmware 0 data swap
}

swapped_drives() {
    local before
    before=$(data_drive)
    staging firmware 0 swap data
    run_on_machine 0 primary-reboot
    [ "$(data_drive)" != "$before" ] || fail "the drives have kept their names"
    staging firmware 0 data swap
}

leftover_after_boot() {
    derive primary-reboot machine-reboot 's/role: primary/node: pg-03/
        s/^recovery:/  - { name: later, fault: cpu.burn, target: { node: pg-03 }, for: 2s }\n&/'
    staging healthy
    begin run slow/machine-reboot.yaml -o results/leftover
    until_ok 120 has_started 'phase baseline'
    staging on pg-03 su postgres -c "psql -qc \"ALTER SYSTEM SET work_mem = '5MB'\""
    finish 5
    has_started 'cpu.burn on pg-03: ' || { cat "$work/background"; fail "the next step did not wait for the boot"; }
    has_started 'pg-03 is NOT clean, 1 difference.*work_mem' || { cat "$work/background"; fail "work_mem was not found"; }
    staging on pg-03 su postgres -c "psql -qc 'ALTER SYSTEM RESET work_mem' -c 'SELECT pg_reload_conf()'" >/dev/null
    expect 0 site recover
}

certify_memory() { # EXIT_CODE SCENARIOS [,PART]
    certificate=$root/runner/results/certificate-$SECONDS
    printf 'schema: ordeal/profile-1\ntitle: Memory\nscenarios: [%s]\n' "$2" >"$root/runner/slow/memory.yaml"
    make_machine_primary
    expect "$1" site certify --profile slow/memory.yaml -o "$certificate" \
        --without "multixact,connection-storm,node-kill,archive${3-}"
    echo "table: certify $2: $(head -n 1 "$work/out")"
}

swapping_and_postmaster_oom() {
    certify_memory 0 'memory-to-swap, primary-oom'
    says 'memory-to-swap +pass'
    says 'primary-oom +pass'
    says 'has limited the cgroup'
    limit_is memory.max max || fail "the limit has stayed"
}

backend_oom() {
    derive primary-oom backend-oom 's/process: postmaster/process: backend/'
    run_on_machine 0 backend-oom
    says "systemd is stopping PostgreSQL's unit"
}

patroni_kill() { run_on_machine 0 patroni-kill; }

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
    says 'memory-to-swap +unsupported'
    certify_memory 0 memory-to-swap
    grep -q 'no swap was available' "$certificate/certificate.html" || fail "the certificate does not say so"
    machine swapon -a
}

lost_drive() {
    derive disk-vanished disk-removed 's/disk.shutdown/disk.remove/'
    run_on_machine 0 disk-removed
}

# The layer is the one that `doctor` advises. It is gone after the boot, which is no leftover.
device_mapper_and_power_loss() {
    local drive
    drive=$(data_drive)
    machine sh -ec "systemctl stop patroni; umount $volume
        dmsetup create pgdata --table \"0 \$(blockdev --getsz $drive) linear $drive 0\"
        mount /dev/mapper/pgdata $volume; systemctl start patroni"
    run_on_machine 0 disk-latency
    run_on_machine 0 disk-write-errors
    run_on_machine 0 power-loss-primary
}

nothing_is_left() {
    staging healthy
    expect 0 site undeploy --yes
    until_ok 60 machine_is_as_before
}
