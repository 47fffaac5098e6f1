#!/bin/bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 20 s
# An undo that keeps failing stops undeploy until it is given up, but does not stop an upgrade.
# shellcheck disable=SC2317 # cases are called through check
# shellcheck source=tests/support/deploy_hosts.sh
. "$(dirname "$0")/../../../support/deploy_hosts.sh"

# The undo of a partition needs nft, which fails from the moment of this mount.
nft=$(command -v nft)
is_cut() { on 2 nft list tables | grep -q ordeal; }

check 'deploy' gives 0 'db2: ready' deploy --yes
bin/ordeal inject network.partition --target db2 --with peers=db1 --with port=5999 --for 60s \
    -t topology.yaml >inject.log 2>&1 &
inject=$!
eventually grep -q 'db2: network.partition: ' inject.log
on 2 mount --bind /bin/false "$nft"
kill -TERM $inject
wait $inject || true
check 'inject names the command' grep -q 'ordeal recover --accept -t topology.yaml' inject.log
check 'undeploy is refused' gives 4 \
    'db2: fault network.partition is active: could not undo*ordeal recover --accept -t topology.yaml' undeploy --yes
check 'an upgrade is not' gives 0 'db2: ready' deploy --yes --renew
check 'giving up' gives 0 'gave up the undo of network.partition*may be left: the nftables rules' recover --accept
on 2 umount "$nft"
check 'that is left indeed' is_cut
check 'undeploy' gives 0 'db2: removed' undeploy --yes
finish
