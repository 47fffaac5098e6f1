# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# Three hosts for deploy, as namespaces on a private network: 1 is the primary db1, 2 the standby db2,
# and 3 the client app. Host N is 192.0.2.N and sees ./hostN as /srv; the script is 192.0.2.254.
# shellcheck source=tests/support/sshd.sh
. "$(dirname "${BASH_SOURCE[0]}")/sshd.sh"
[ -x /usr/sbin/pgbouncer ] || skip "needs PgBouncer"
bin=$(pg_config --bindir)
cp "$build"/ordeal{,d,-*} bin
strip bin/ordeal{d,-*} # deploy copies and hashes them
chmod 755 . bin
ip link add switch up type bridge
ip address add 192.0.2.254/24 dev switch

on() { nsenter -t "${hosts[$1]}" -m -p -n "${@:2}"; }
as_postgres() { on "$1" setpriv --reuid postgres --regid postgres --init-groups "${@:2}"; }
sql() { as_postgres "$1" "$bin/psql" -XAtq -h /srv -v ON_ERROR_STOP=1 <<<"$2"; }
pg_ctl() { as_postgres "$1" "$bin/pg_ctl" -sw -D /srv/data -l /srv/log "${@:2}"; }
ordeal() { bin/ordeal "$@" -t topology.yaml; }
listens() { on "$1" ss -Hltn | grep -F ":$2 " >/dev/null; }
not() { ! "$@"; }
said() { grep -qE -- "$1" said || { cp said out && false; }; }

# gives CODE PATTERN ARGUMENT...: as `exits_with`, for ordeal; `said` searches the same output.
gives() { exits_with "$1" "$2" ordeal "${@:3}" && cp out said; }

eventually() {
    local deadline=$((SECONDS + 10))
    until "$@"; do
        [ $SECONDS -lt $deadline ] || { echo "timed out: $*" && return 1; }
        sleep 0.02
    done
}

start_host() { # NUMBER
    mkdir "etc$1" "overlay$1"
    install -d -o postgres "host$1"
    # shellcheck disable=SC2016 # expanded in the namespace
    unshare --mount --net --pid --fork --mount-proc sh -ec 'mount --bind "host$0" /srv
        mount -t overlay -o "lowerdir=/etc,upperdir=$PWD/etc$0,workdir=$PWD/overlay$0" none /etc
        for path in /opt /var/lib; do mount -t tmpfs -o mode=755 none $path; done
        exec /usr/sbin/sshd -D -f /dev/null -o PidFile=/srv/sshd.pid -o StrictModes=no -o UsePAM=no \
            -o "AuthorizedKeysFile=$PWD/authorized" -h "$PWD/host_ed25519"' "$1" &
    eventually test -e "host$1/sshd.pid"
    hosts[$1]=$(pgrep -P $!)
    ip link add "port$1" up master switch type veth peer name eth0 netns "${hosts[$1]}"
    on "$1" sh -ec "ip link set lo up; ip link set eth0 up; ip address add 192.0.2.$1/24 dev eth0"
    echo "192.0.2.$1 $(<host_ed25519.pub)" >>"$HOME/.ssh/known_hosts"
}

hba() { # RULE...: for both servers, after those for the superuser and for replication
    local number
    for number in 1 2; do
        printf '%s\n' 'local all postgres peer' 'host replication postgres 192.0.2.0/24 trust' "$@" \
            >host$number/data/pg_hba.conf
        pg_ctl $number reload
    done
}

make_server_certificates() {
    local number
    for number in 1 2; do
        as_postgres $number openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=db \
            -keyout /srv/data/server.key -out /srv/data/server.crt 2>/dev/null
    done
}

build_standby() {
    rm -rf host2/data
    as_postgres 2 "$bin/pg_basebackup" -c fast -N -R -h 192.0.2.1 -D /srv/data
    pg_ctl 2 start
}

topology() { # ENDPOINT [HA]
    cat >topology.yaml <<END
schema: ordeal/topology-1
name: hosts
promise: { durability: local }
ha: { ${2:-manager: observe} }
ssh: { user: deploy }
control: { ca: pki/ca.crt, certificate: pki/orchestrator.crt, key: pki/orchestrator.key }
endpoint: { $1 }
database:
  version: $(<host1/data/PG_VERSION)
  data: /srv/data
  workload: { user: ordeal_load, password-file: /etc/ordeal/load.pass, database: ordeal }
  superuser: { user: ordeal_admin, password-file: /etc/ordeal/admin.pass }
nodes:
  - { name: db1, address: 192.0.2.1, roles: [database] }
  - { name: db2, address: 192.0.2.2, roles: [database] }
  - { name: app, address: 192.0.2.3, roles: [client] }
END
}

is_clean() {
    local number
    for number in 1 2 3; do
        on $number find /opt /var/lib /etc /srv/pool -maxdepth 1 -name '*ordeal*' 2>/dev/null || true
        [ $number = 3 ] || sql $number '\du \l \\ TABLE pg_hba_file_rules' || echo "ordeal: no answer"
    done >out
    ! grep -q ordeal out
}

# pool_files NUMBER DATABASES SETTING...: /srv/pool/6432.ini and the files that it may name.
pool_files() {
    local pool=host$1/pool
    rm -rf "$pool" && mkdir "$pool"
    printf '%s\n' '[databases]' '%include /srv/pool/databases' '[pgbouncer]' 'listen_addr = *' \
        'listen_port = 6432' 'unix_socket_dir =' "${@:3}" >"$pool/6432.ini"
    printf %s "$2" >"$pool/databases"
    printf '"shop" "secret"' >"$pool/users"
    echo 'host all shop 192.0.2.0/24 md5' >"$pool/hba"
    chown -R postgres "$pool"
}

start_pooler() { # NUMBER PORT
    as_postgres "$1" sh -c "cd /srv/pool; /usr/sbin/pgbouncer $2.ini >/srv/$2.log 2>&1 & echo \$! >/srv/$2.pid"
    eventually listens "$1" "$2"
}

stop_pooler() { # NUMBER PORT
    on "$1" kill -KILL "$(<"host$1/$2.pid")"
    eventually not listens "$1" "$2"
}

pool_state() { stat -c '%n %U %a' host?/pool/* && sha256sum host?/pool/*; }

logs_in_at() { # NUMBER PORT: the workload, from the client
    PGPASSWORD=$(on 3 cat /etc/ordeal/load.pass) PGCONNECT_TIMEOUT=5 \
        on 3 "$bin/psql" -Xw -h "192.0.2.$1" -p "$2" -U ordeal_load ordeal -c 'SELECT 1' >out 2>&1
}

for number in 1 2 3; do start_host $number; done
as_postgres 1 "$bin/initdb" -N -A trust --wal-segsize=1 -D /srv/data >/dev/null
printf '%s\n' "listen_addresses = '*'" "unix_socket_directories = '/srv'" 'wal_keep_size = 100MB' \
    'wal_retrieve_retry_interval = 100ms' >>host1/data/postgresql.conf
echo 'host replication postgres 192.0.2.0/24 trust' >>host1/data/pg_hba.conf
pg_ctl 1 start
build_standby
hba 'local all +pg_monitor md5' 'host all +pg_monitor all md5'
topology 'hosts: [db1, db2]'
