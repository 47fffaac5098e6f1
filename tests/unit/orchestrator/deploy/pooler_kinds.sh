#!/bin/bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 60 s
# The ways in which PgBouncer authenticates users and reaches the server.
# shellcheck disable=SC2317 # cases are called through check
# shellcheck source=tests/support/deploy_hosts.sh
. "$(dirname "$0")/../../../support/deploy_hosts.sh"

poolers() { # DATABASES SETTING...
    for number in 1 2; do
        ! listens $number 6432 || stop_pooler $number 6432
        pool_files $number "$@"
        start_pooler $number 6432
    done
    pool_state >before
}
is_unchanged() { diff before <(pool_state) >out; }
deploys() { gives 0 "$1" deploy --yes && logs_in_at 2 6432 && gives 0 'up to date' deploy; }
restores() { gives 0 removed undeploy --yes && is_unchanged && is_clean; }
works() { deploys "$1" && restores; }

topology 'address: 192.0.2.1, port: 6432'
hba 'local all all peer'
poolers '* = host=127.0.0.1' 'auth_type = md5' 'auth_file = users'
check 'md5, through loopback' works 'host ordeal ordeal_load 127.0.0.1/32'
poolers '* = host=/srv user=shop' 'auth_type = scram-sha-256' 'auth_file = users'
check 'a wildcard that forces a user' works 'ordeal = host=/srv port=5432'
poolers '' 'auth_type = plain' 'auth_file = users'
check 'no password in a public file' gives 4 'chmod o-r*nothing was changed' deploy --yes
chmod o-r host?/pool/users
pool_state >before
check 'plain, and no databases' works 'with its password'

poolers '* = host=/srv' 'auth_type = scram-sha-256' 'auth_user = postgres'
check 'the default query' deploys ready
check 'needs no change' is_unchanged
check 'undeploy' restores
check 'and no reload' not grep SIGHUP host?/6432.log
# shellcheck disable=SC2016 # a parameter of the query
poolers '* = host=/srv' 'auth_user = postgres' 'auth_query = SELECT * FROM lookup($1)'
check 'a function in each database, and no auth_file' works 'auth_file = *copying'
check 'a second time with the same processes' works 'auth_file = *copying'
poolers '* = host=/srv' 'auth_user = postgres' \
    "auth_query = SELECT usename, passwd FROM pg_shadow WHERE usename = \$1 AND usename ~ '^shop'"
check 'a query that turns out not to find the role' works 'testing logins*SCRAM verifier'
poolers '* = host=127.0.0.1' 'auth_user = postgres'
check 'an auth_user that may not use the database' works 'testing logins*SCRAM verifier'

poolers '* = host=/srv' 'auth_type = hba' 'auth_file = users' 'auth_hba_file = hba'
echo 'hostssl all all 0.0.0.0/0 cert' >host2/pool/hba
check 'only certificates' gives 4 'PgBouncer on db2*nothing was changed*--allow-passwords' deploy --yes

poolers '* = host=/srv' 'auth_file = users'
printf '\n"ordeal_load" "stale"\n' >>host2/pool/users
check 'a stale line on the standby' gives 4 'users on db2 has a line for ordeal_load' deploy --yes
check 'undeploy names it' gives 0 'reminder: /srv/pool/users on db2' undeploy --yes

for number in 1 2; do stop_pooler $number 6432; done
start_host 4
pool_files 4 'shop = host=192.0.2.1' 'auth_file = users' 'server_login_retry = 1'
start_pooler 4 6432
topology 'address: 192.0.2.4, port: 6432'
cp topology.yaml outside.yaml
echo '  - { name: pool, address: 192.0.2.4, roles: [proxy] }' >>topology.yaml
pool_state >before
check 'a pooler on a node of its own' gives 0 'PgBouncer on pool' deploy --yes
check 'undeploy' restores

stop_pooler 4 6432 # it keeps the SCRAM keys of the role that was dropped
start_pooler 4 6432
cp outside.yaml topology.yaml
append() { printf '\n%s\n' "$2" >>"host4/pool/$1" && on 4 kill -HUP "$(<host4/6432.pid)"; }
check 'a pooler outside the topology' gives 4 'to auth_file, with the password in' deploy --yes
append users "\"ordeal_load\" \"$(on 3 cat /etc/ordeal/load.pass)\""
check 'the advice follows the refusal' gives 4 'add ordeal to ?databases' deploy --yes
append databases 'ordeal = host=192.0.2.1'
check 'and ends it' gives 0 'needs the rule host ordeal ordeal_load 192.0.2.4/32' deploy --yes
check 'undeploy reminds' gives 0 'reminder:*192.0.2.4 port 6432' undeploy --yes
finish
