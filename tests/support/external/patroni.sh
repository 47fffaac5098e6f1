#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A Patroni cluster as its own guide sets one up, without any of the lab's code; see README.md.
#
# usage: patroni.sh ROOT up | down | off NODE | on NODE | topology
#
# Patroni bootstraps it with default timings, synchronous_mode on and strict, and no data checksums.
# etcd shares the database hosts, and HAProxy the client's. Hosts are known by name.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=tests/support/postgres.sh
. "$here/../postgres.sh"
root=$(cd "$1" && pwd)
databases=(Db_1.east Db_2.west Db_3.north)
clients=(App.1)
gateway=10.92.0.254

number_of() { local rest=${1#Db_}; echo "${rest%%.*}"; }
address_of() { [[ $1 == Db_* ]] && echo "10.92.0.$(number_of "$1")" || echo 10.92.0.9; }

# shellcheck source=tests/support/external/hosts.sh
. "$here/hosts.sh"
# shellcheck source=tests/support/external/patroni_parts.sh
. "$here/patroni_parts.sh"

patroni_yml() { # NUMBER
    cat <<YAML
scope: orders
name: Orders-$1
restapi:
  listen: 10.92.0.$1:8018
  connect_address: 10.92.0.$1:8018
  authentication: { username: operator, password: api-secret }
etcd3: { hosts: "10.92.0.1:2379,10.92.0.2:2379,10.92.0.3:2379" }
watchdog: { mode: "off" }
bootstrap:
  dcs:
    synchronous_mode: true
    synchronous_mode_strict: true
    postgresql:
      use_pg_rewind: true
      parameters: { shared_buffers: 32MB, unix_socket_directories: $home }
      pg_hba:
        - host all all 127.0.0.1/32 scram-sha-256
        - host replication all 127.0.0.1/32 scram-sha-256
        - host all all 10.92.0.0/24 scram-sha-256
        - host replication all 10.92.0.0/24 scram-sha-256
  initdb: [{ encoding: UTF8 }, no-sync]
postgresql:
  listen: 127.0.0.1,10.92.0.$1:5433
  connect_address: 10.92.0.$1:5433
  data_dir: $home/orders/pgdata
  bin_dir: $pg_bin
  authentication:
    superuser: { username: postgres, password: super-secret }
    replication: { username: replicator, password: copy-secret }
YAML
}

topology() {
    cat <<YAML
schema: ordeal/topology-1
name: orders
promise: { durability: quorum, failover: 60s }
ha: { manager: patroni, port: 8018, user: operator, password-file: $root/api.pass }
control: { ca: pki/ca.crt, certificate: pki/control.crt, key: pki/control.key }
database:
  version: $pg_version
  port: 5433
  data: $home/orders/pgdata
  superuser: { user: postgres, password-file: $root/super.pass }
  workload: { user: shop, password-file: $root/shop.pass, database: shop }
  replication: { user: replicator, password-file: $root/copy.pass }
endpoint: { address: orders.test, port: 6000, check-interval: 3s, rise: 2 }
power:
  "off": [$here/patroni.sh, $root, "off", "{node}"]
  "on": [$here/patroni.sh, $root, "on", "{node}"]
nodes:
  - { name: Db_1.east, address: db1.test, application-name: Orders-1, roles: [database, dcs] }
  - { name: Db_2.west, address: db2.test, application-name: Orders-2, roles: [database, dcs] }
  - { name: Db_3.north, address: db3.test, application-name: Orders-3, roles: [database, dcs] }
  - { name: App.1, address: app.test, roles: [client, proxy] }
  - { name: p1, address: $gateway, roles: [power] }
YAML
}

# As a service manager with Restart=always would.
keep_running() { # NODE NAME COMMAND...
    setsid nsenter -t "$(pid_of "$1")" -m -u -i -n -p -- \
        bash -c 'while :; do "$@"; sleep 1; done' service "${@:3}" </dev/null >>"$root/$1/$2.log" 2>&1 &
}

start_member() { # NODE
    local folder=$root/$1/data number
    number=$(number_of "$1")
    patroni_yml "$number" >"$folder/patroni.yml"
    chown postgres: "$folder" "$folder/patroni.yml"
    # shellcheck disable=SC2046
    keep_running "$1" etcd etcd --data-dir "$root/$1/etcd" $(etcd_options "$number")
    keep_running "$1" patroni setpriv --reuid postgres --regid postgres --init-groups --reset-env \
        "$venv/bin/patroni" "$home/patroni.yml"
}

at_boot() {
    consent "$1"
    if [[ $1 == Db_* ]]; then
        start_member "$1"
    else
        haproxy_cfg 6000 5433 8018 'inter 3s fall 3 rise 2' >"$root/$1/haproxy.cfg"
        keep_running "$1" haproxy haproxy -db -f "$root/$1/haproxy.cfg"
    fi
    start_agent "$1"
}

is_ready() {
    local members
    members=$(in_switch "$venv/bin/patronictl" -c "$root/Db_1.east/data/patroni.yml" list -f tsv)
    [ "$(grep -c streaming <<<"$members")" = 2 ] && grep -q 'Sync Standby' <<<"$members"
}

sql() { # STATEMENT: through HAProxy
    in_switch env PGPASSWORD=super-secret PGCONNECT_TIMEOUT=2 \
        psql -XAtq -v ON_ERROR_STOP=1 -h 10.92.0.9 -p 6000 -U postgres -d postgres -c "$1"
}

up() {
    local name node end=$((SECONDS + 120))
    for name in api super shop copy; do (umask 077 && echo "$name-secret" >"$root/$name.pass"); done
    switch_up
    name_hosts '10.92.0.1 db1.test' '10.92.0.2 db2.test' '10.92.0.3 db3.test' '10.92.0.9 app.test orders.test'
    for node in "${databases[@]}" "${clients[@]}"; do boot "$node"; done
    start_power_agent
    until is_ready 2>/dev/null; do
        [ "$SECONDS" -lt "$end" ] || { echo "Patroni has no healthy cluster after 120 s" >&2; return 1; }
        sleep 1
    done
    wait_for HAProxy sql "CREATE ROLE shop LOGIN PASSWORD 'shop-secret'"
    sql "CREATE DATABASE shop OWNER shop"
}

word=$2
shift 2
"$word" "$@"
