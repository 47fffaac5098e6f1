#!/bin/bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 50 s
# init, deploy and undeploy with Patroni's pg_hba rules in the DCS (db1) and in its file (db2).
# shellcheck disable=SC2317 # cases are called through check
patroni=/var/cache/ordeal/patroni/bin/patroni
[ -x $patroni ] || { echo "needs Patroni: make patroni" && exit 77; }
# shellcheck source=tests/support/deploy_hosts.sh
. "$(dirname "$0")/../../../support/deploy_hosts.sh"

api() { curl -sf --noproxy '*' "http://192.0.2.$1:8008/$2"; }
streams() { api 1 cluster | grep -q streaming; }
init() { bin/ordeal init deploy@192.0.2.1 --client 192.0.2.3 -o site --force; }
wrote() { grep -qF -- "$1" site/topology.yaml || { cp site/topology.yaml out && false; }; }
configuration() { api 1 config && cat host?/patroni.yml; }

start_patroni() { # NUMBER
    as_postgres "$1" sh -c "cd /srv; $patroni /srv/patroni.yml >>patroni.log 2>&1 & echo \$! >patroni.pid"
}

kill_patroni() { # NUMBER: its server runs on
    on "$1" kill -KILL "$(<"host$1/patroni.pid")"
    eventually not listens "$1" 8008
}

within_a_minute() {
    local deadline=$((SECONDS + 60))
    until "$@" >/dev/null; do
        [ $SECONDS -lt $deadline ] || { echo "timed out: $*" && tail etcd.log host?/patroni.log && return 1; }
        sleep 0.2
    done
}

# Only Patroni's password admits a superuser.
rules="['local all postgres md5', 'host all postgres 127.0.0.1/32 md5', 'host replication postgres all trust']"
sql 1 "ALTER ROLE postgres PASSWORD 'secret'"
hba 'host all postgres 127.0.0.1/32 md5'
export PGPASSWORD=secret
etcd --data-dir etcd --listen-client-urls http://192.0.2.254:2379 \
    --advertise-client-urls http://192.0.2.254:2379 >etcd.log 2>&1 &
for number in 1 2; do
    cat >host$number/patroni.yml <<END
scope: Shop
name: db$number
restapi:
  listen: 0.0.0.0:8008
  connect_address: 192.0.2.$number:8008
  authentication: { username: operator, password: api$number }
etcd3: { hosts: '192.0.2.254:2379' }
watchdog: { mode: 'off' }
bootstrap:
  dcs: { loop_wait: 2, synchronous_mode: true, postgresql: { pg_hba: $rules } }
postgresql:
  listen: 0.0.0.0:5432
  connect_address: 192.0.2.$number:5432
  data_dir: /srv/data
  bin_dir: $bin
  pgpass: /srv/pgpass
  authentication:
    superuser: { username: postgres, password: secret }
    replication: { username: postgres, password: secret }
END
done
echo "  pg_hba: $rules" >>host2/patroni.yml
start_patroni 1
within_a_minute api 1 primary
within_a_minute api 1 config # of an adopted server, Patroni stores it one cycle after the leader key
start_patroni 2
within_a_minute streams
configuration >before

check 'init' exits_with 0 'ordeal deploy' init
for line in 'name: shop' 'manager: patroni' 'durability: no-loss' 'user: operator' '/patroni.pass' \
    'dcs: [192.0.2.254]' 'address: 192.0.2.2' "Patroni's settings allow"; do
    check "init writes $line" wrote "$line"
done

managed='manager: patroni, user: operator, password-file: /etc/ordeal/patroni.pass'
topology 'hosts: [db1, db2]' "$managed"
check 'deploy' gives 0 "Patroni's REST API*Patroni's dynamic configuration*/srv/patroni.yml on db2*db2: ready" deploy --yes
check 'each member has its own password' test "$(on 2 cat /etc/ordeal/patroni.pass)" = api2
check 'the DCS has the rules' grep -q ordeal_load <(api 1 config)
check 'the file has the rules' grep -q ordeal_load host2/patroni.yml
check 'again' gives 0 'up to date' deploy

topology 'hosts: [db1, db2]'
check 'undeploy finds a manager that is only observed' gives 0 "Patroni's dynamic configuration*db2: removed" undeploy --yes
check 'the configuration is as before' diff before <(configuration)
check 'nothing is left' is_clean

# Without Patroni, the login needs a password file in the home of postgres.
for number in 1 2; do
    on $number sed -i '/^postgres:/s,:[^:]*\(:[^:]*\)$,:/srv\1,' /etc/passwd
    echo '*:*:*:postgres:secret' | install -m 600 -o postgres /dev/stdin host$number/.pgpass
done
kill_patroni 2
check 'init with one Patroni' exits_with 4 'different HA managers*no running Patroni*Start Patroni' init
topology 'hosts: [db1, db2]' 'manager: patroni'
check 'deploy with one Patroni' gives 4 'db2: cannot change the pg_hba rules*Start Patroni*nothing was changed' deploy --yes
kill_patroni 1
check 'init without Patroni' exits_with 0 'Patroni is not running, but has used this data directory' init
finish
