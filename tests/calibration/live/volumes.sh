# SPDX-License-Identifier: MIT
# A volume that does not stay as the fault made it.

# Somebody removes an old file while there is to be no room: the cluster was tested for less than was asked.
case_freed_volume() {
    local node=n3 ballast=/var/lib/postgresql/ballast
    [ "$(primary_now)" != n3 ] || node=n2
    on "$node" fallocate -l 256M "$ballast"
    scenario freed-volume <<END_METHOD
method: [ { name: fill, fault: disk.fill, target: $node, for: 4s } ]
END_METHOD
    begin
    until_ok 60 journal_has '"event":"fault.injected"'
    on "$node" rm "$ballast"
    finish 2
    reported "$run" 'disk.fill on n[23] .*partial.*MiB free'
    nothing_but
    table "room is made on a volume that is to be full" \
        "$(report_of "$run" | grep -oE 'has [0-9.]+ of [0-9]+ MiB free' | tail -n 1), partial, inconclusive, exit 2" \
        "inconclusive, never pass"
}
