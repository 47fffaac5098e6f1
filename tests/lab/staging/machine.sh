#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 1050 s
# alone: it keeps all CPUs busy
# limit: 3600 s
# Boots and drives of a Patroni cluster whose primary is an emulated Debian machine with NVMe drives
# and a power switch, reached through init and deploy.
# Each case leaves the machine as it found it.
#
# usage: tests/lab/staging/machine.sh BUILD [CASE...]
. tests/support/staging.sh "$1"
. tests/support/machine.sh

volume=/var/lib/postgresql
data_drive() { machine findmnt -no SOURCE "$volume"; }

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

[ $# -gt 1 ] || set -- "$1" swapped_drives leftover_after_boot lost_drive device_mapper_and_power_loss
test_machine "${@:2}"
