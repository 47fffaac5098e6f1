#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# takes: 120 s
# init, deploy and undeploy on a Patroni cluster: the agents answer, and afterward nothing is left.
. tests/support/staging.sh "$1"

staging_up
snapshot before
init_site
expect 0 site deploy --yes
for host in "${hosts[@]}"; do says "$host: ready"; done
expect 0 site status
says '^pg-01 .*primary'
! same_as before >/dev/null || fail "the snapshot does not see the agents"
expect 0 site undeploy --yes
is_as before
