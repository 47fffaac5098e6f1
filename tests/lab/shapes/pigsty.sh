#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 180 s
# limit: 1800 s
# From init to undeploy, through poolers with their own lists that use the server's socket.
# The failover cuts off a primary that has the virtual IP.
. tests/support/staging.sh "$1"
. tests/support/shapes.sh

deploy_shape pigsty
says '^0 errors, .* 0 not checked'
sed 's/process: haproxy/process: pgbouncer/' scenarios/proxy-restart.yaml >"$root/runner/pooler.yaml"
expect 0 site run pooler.yaml
says "process.kill on $(staging primary) "

# With the change that doctor names, and with the virtual IP on the primary that is cut off.
primary=$(staging primary)
expect 0 staging on "$primary" patronictl -c /etc/patroni/patroni.yml edit-config -s synchronous_mode=true --force
for host in pg-0{1,2,3}; do [ "$host" = "$primary" ] || staging on "$host" systemctl stop keepalived; done
until_ok 20 has_endpoint "$primary"
for host in pg-0{1,2,3}; do staging on "$host" systemctl start keepalived; done
staging healthy
expect 0 site run primary-partition
expect 0 staging on "$primary" patronictl -c /etc/patroni/patroni.yml edit-config -s synchronous_mode=null --force
leaves_nothing
