#!/bin/bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 40 s
# Rules require TLS where it is offered, except for poolers and standbys that do not use it.
# shellcheck disable=SC2317 # cases are called through check
# shellcheck source=tests/support/deploy_hosts.sh
. "$(dirname "$0")/../../../support/deploy_hosts.sh"

ssl() { for number in "${@:2}"; do sql "$number" "ALTER SYSTEM SET ssl = $1" && pg_ctl "$number" restart; done; }
follow() { sql 2 "ALTER SYSTEM SET primary_conninfo = 'host=192.0.2.1 $1'" && pg_ctl 2 restart; }

leaves_plain() { # 'DATABASE ROLE ADDRESS'...: after deploy, only these rules do not require TLS
    gives 0 'app: ready' deploy --yes && gives 0 'up to date' deploy || return 1
    sed -n 's|^host \(.*\)/32 .*ordeal deploy$|\1|p' host?/data/pg_hba.conf | sort -u >out
    [ "$(<out)" = "$(printf '%s\n' "$@")" ]
}

make_server_certificates
pool_files 3 '* = host=192.0.2.1' 'auth_file = users' 'server_tls_sslmode = disable' 'server_login_retry = 1'
start_pooler 3 6432
topology 'address: 192.0.2.3, port: 6432'
ssl on 1
check 'one server lacks TLS' gives 0 'host all ordeal_admin' deploy --yes
check 'so no rule requires it' not said hostssl

ssl on 2
follow "user=ordeal_admin sslmode=disable password=$(on 2 cat /etc/ordeal/admin.pass)"
check 'a standby without TLS' leaves_plain 'ordeal ordeal_load 192.0.2.3' 'replication ordeal_admin 192.0.2.'{1,2}
follow user=postgres
check 'a pooler without TLS' leaves_plain 'ordeal ordeal_load 192.0.2.3'
pg_ctl 1 restart
check 'logs in again' logs_in_at 3 6432
check 'undeploy' gives 0 removed undeploy --yes
stop_pooler 3 6432
start_pooler 3 6432
check 'a new deployment' leaves_plain 'ordeal ordeal_load 192.0.2.3'

# Under another name, deploy does not recognize it.
cp -a host3/pool host1
cp /usr/sbin/pgbouncer host1/other
stop_pooler 3 6432
topology 'hosts: [db1, db2]'
check 'no pooler' leaves_plain
PGSSLMODE=disable check 'a login without TLS is refused' not logs_in_at 1 5432
check 'the clients of a fault use TLS' gives 0 undone \
    inject postgres.connections --target app --with connections=3 --with hold=100ms --for 2s
as_postgres 1 sh -c 'cd /srv/pool; /srv/other 6432.ini >/srv/other.log 2>&1 &'
eventually listens 1 6432
topology 'address: 192.0.2.1, port: 6432'
check 'an unknown pooler on the members' leaves_plain 'ordeal ordeal_load 192.0.2.'{1,2}

ssl off 1 2
check 'TLS is turned off' gives 0 'host all ordeal_admin*app: ready' deploy --yes
check 'undeploy' gives 0 removed undeploy --yes
check 'nothing is left' is_clean
finish
