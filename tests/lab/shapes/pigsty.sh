#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# limit: 1800 s
# From init to undeploy, through poolers with their own lists that use the server's socket.
. tests/support/staging.sh "$1"
. tests/support/shapes.sh

deploy_shape pigsty
says '^0 errors, .* 0 not checked'
sed 's/process: haproxy/process: pgbouncer/' scenarios/proxy-restart.yaml >"$root/runner/pooler.yaml"
expect 0 site run pooler.yaml
says "process.kill on $(staging primary) "
smoke
leaves_nothing
