#!/bin/bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 40 s
# The agents of the last release are upgraded while PostgreSQL is down, after their fault was undone.
# shellcheck disable=SC2317 # cases are called through check
released=${RELEASE_CACHE:-/var/cache/ordeal/releases}/d7835ebb/build
git cat-file -e d7835ebb 2>/dev/null || { echo "not run: this clone does not have the commit d7835ebb" && exit 0; }
[ -x "$released/ordeal" ] || tests/support/prebuild "$1" d7835ebb || exit
# shellcheck source=tests/support/deploy_hosts.sh
. "$(dirname "$0")/../../../support/deploy_hosts.sh"

is_cut() { on 2 nft list tables | grep -q ordeal; }
mkdir old && cp "$released"/ordeal{,d,-*} old

check 'the release deploys' exits_with 0 'db2: ready' old/ordeal deploy --yes -t topology.yaml
old/ordeal inject network.partition --target db2 --with peers=db1 --with port=5999 --for 10m -t topology.yaml >inject.log 2>&1 &
inject=$!
eventually is_cut
check 'status shows its fault' gives 0 'active: network.partition' status
check 'deploy waits for the undo' gives 4 'fault network.partition is active' deploy --yes
check 'recover undoes it' gives 0 'db2*1 undone, 0 failed' recover
check 'it is gone' not is_cut
kill -TERM $inject 2>/dev/null || true # it may have noticed the undo, and ended
wait $inject || true
check 'status names the command' gives 0 'has release 1.4.0*ordeal deploy -t topology.yaml' status
check 'so does a refusal' gives 4 'has release 1.4.0*ordeal deploy -t topology.yaml' inject process.kill --target db2
check 'and doctor' gives 4 'has release 1.4.0*ordeal deploy -t topology.yaml' doctor

pg_ctl 1 stop
pg_ctl 2 stop
check 'new passwords need PostgreSQL' gives 4 'primary' deploy --yes --renew
check 'the upgrade does not' gives 0 'Roles and rules were not examined' deploy --yes
pg_ctl 1 start
pg_ctl 2 start
check 'the agents serve' gives 0 'db1*primary' status
check 'nothing else was due' gives 0 'up to date*db2: ready' deploy --yes
check 'undeploy' gives 0 'db2: removed' undeploy --yes
finish
