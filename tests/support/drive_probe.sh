# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# The probe of docs/how-to/survive-a-hung-drive.md on a lab; sourced after lab.sh.

# As a service would, it starts again after each boot. It ends with the lab.
start_drive_probes() {
    local node script file=/var/lib/postgresql/drive-probe
    script=$(sed -n '/^#!.bin.bash/,/^done$/p' docs/how-to/survive-a-hung-drive.md)
    for node in n1 n2 n3; do
        while [ -d "$labs/$lab" ]; do
            on $node setpriv --reuid postgres --regid postgres --init-groups bash -c "$script" drive-probe $file 10 || true
            sleep 1
        done >>"$work/probe.log" 2>&1 </dev/null &
        until_ok 20 on $node test -s $file
    done
}
