#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# From a drive to the certificate. The spare drive of tests/vm/run has a critical warning, and is
# the only member of a mirror here.
set -euo pipefail
if ! serial=$(grep -lsx 'ordeal-spare *' /sys/block/nvme*/device/serial); then
    echo 'not run: this host has no spare NVMe drive'
    exit 0
fi
drive=$(cut -d/ -f4 <<<"$serial") device=/dev/md9 md=/sys/block/md9/md

if [ -z "${LOOPBACK_WORK-}" ]; then
    touch /etc/nsswitch.conf
    modprobe raid1
    echo md9 >/sys/module/md_mod/parameters/new_array
    trap 'echo clear >$md/array_state; echo 30000 >"/sys/block/$drive/queue/io_timeout"' EXIT
    for setting in metadata_version=none level=raid1 raid_disks=2 "new_dev=$(cat "/sys/block/$drive/dev")" \
        "dev-$drive/slot=0" component_size=300000 array_state=active; do
        echo "${setting#*=}" >"$md/${setting%=*}"
    done
    mkfs.ext4 -qF "$device"
    (. tests/support/loopback_cluster.sh "$@") # it has a trap of its own
    exit
fi
. tests/support/loopback_cluster.sh "$@"

cat >quiet.yaml <<YAML
schema: ordeal/scenario-1
title: No fault
workload: { kind: ledger, clients: 1, rate: 5/s }
baseline: { for: 2s }
method: [{ name: wait, pause: 1s }]
checks: { durability: {} }
YAML
printf 'schema: ordeal/profile-1\ntitle: Quiet\nscenarios: [./quiet.yaml]\n' >profile.yaml
critical="$drive reports a critical warning: its reliability is degraded"
degraded='the array md9 is degraded: it lacks 1 of its members'

ordeal_gives 0 "[drive-health] on db1, db2: $critical" doctor -t topology.yaml
output_has "$degraded"
ordeal_gives 2 "warning drive health of db1: $critical" certify --profile profile.yaml -t topology.yaml -o certificate
for page in certificate/certificate.html certificate/runs/*/report.html; do
    grep -q "drive health of db2: $critical" "$page"
    grep -q "drive health of db2: $degraded" "$page"
done
[ "$(grep -c 'drive health of' certificate/certificate.html)" -eq 4 ]
grep -q 'data.firmware' certificate/certificate.html
grep -q '"unsafe_shutdowns":0' certificate/runs/*/samples/db1-nvme.ndjson

# What happens outside of the runs is certified, too.
echo 'nvme nvme9: I/O 12 QID 3 timeout, reset controller' >/dev/kmsg
ordeal_gives 2 'QID 3 timeout, reset controller' certify --profile profile.yaml -t topology.yaml -o certificate
echo 60000 >"/sys/block/$drive/queue/io_timeout"
ordeal_gives 2 'nodes.db1.host.data.io_timeout: 30 s -> 60 s' verify certificate -t topology.yaml
output_has "$critical"
