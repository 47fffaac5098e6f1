#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The hosts and the operator of a cluster that Ordeal did not make; see README.md.
#
# usage: cluster.sh ROOT up                          switch, nodes, PostgreSQL, agents
#        cluster.sh ROOT down                        whatever is left of them is gone
#        cluster.sh ROOT boot NODE | off NODE | on NODE
#        cluster.sh ROOT start NODE                  its PostgreSQL, by its service manager
#        cluster.sh ROOT on_node NODE COMMAND...     as root there
#
# ROOT/pki holds the certificates and ROOT/programs the folder of ordeald; both are made by the caller.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=tests/support/postgres.sh
. "$here/../postgres.sh"
root=$(cd "$1" && pwd)
bin=$pg_bin
data=$pg_data
databases=(n1 n2 n3)
clients=(c1 c2)
gateway=10.91.0.254 # the switch's own address: who runs `ordeal` is there, and the power agent

address_of() {
    case $1 in
    n*) echo "10.91.0.${1#n}" ;;
    c*) echo "10.91.0.1${1#c}" ;;
    esac
}

# shellcheck source=tests/support/external/hosts.sh
. "$here/hosts.sh"

at_boot() {
    [[ $1 == c* ]] || consent "$1"
    start_agent "$1"
}

# ---- PostgreSQL ----

others() { # of a node, as a list of names
    local list=()
    for node in "${databases[@]}"; do [ "$node" = "$1" ] || list+=("$node"); done
    (IFS=,; echo "${list[*]}")
}

follow() { # NODE SOURCE: as a standby of it
    cat <<CONF
primary_conninfo = 'host=$(address_of "$2") user=replicator passfile=/var/lib/postgresql/pgpass application_name=$1'
primary_slot_name = '$1'
CONF
}

own_settings() {
    cat <<CONF
listen_addresses = '*'
wal_level = replica
wal_log_hints = on
wal_keep_size = 64MB
synchronous_standby_names = 'ANY 1 ($(others "$1"))'
wal_sender_timeout = 5s
wal_receiver_timeout = 5s
wal_retrieve_retry_interval = 200ms
shared_buffers = 32MB
max_wal_size = 256MB
unix_socket_directories = '/var/lib/postgresql'
CONF
}

hmac() { openssl dgst -sha256 -mac HMAC -macopt "hexkey:$1" "${@:2}"; } # KEY OPTION...: of what comes in

# As a server keeps a password; hashed once only, since a client pays for each iteration at every login.
secret() { # PASSWORD
    local key
    key=$(printf 'salt\0\0\0\1' | hmac "$(printf %s "$1" | od -An -v -tx1 | tr -d ' \n')" -r)
    key=${key%% *}
    printf 'SCRAM-SHA-256$1:%s$%s:%s' "$(printf salt | base64)" \
        "$(printf 'Client Key' | hmac "$key" -binary | openssl dgst -sha256 -binary | base64)" \
        "$(printf 'Server Key' | hmac "$key" -binary | base64)"
}

init_primary() {
    local node=$1
    as_postgres "$node" "$bin/initdb" -D "$data" -A scram-sha-256 --pwfile=/var/lib/postgresql/admin.pass -U admin -k -N >/dev/null
    printf '%s\n' 'local all all scram-sha-256' 'host all all 10.91.0.0/24 scram-sha-256' \
        'host replication all 10.91.0.0/24 scram-sha-256' >"$root/$node/data/$pg_version/main/pg_hba.conf"
    echo "include_if_exists = '../node.conf'" >>"$root/$node/data/$pg_version/main/postgresql.conf"
    start "$node"
    # there is no standby yet that a commit could wait for
    sql "$node" "SET synchronous_commit = local" "ALTER ROLE admin PASSWORD '$(secret admin)'" \
        "CREATE ROLE load LOGIN PASSWORD '$(secret load)'" \
        "CREATE ROLE replicator LOGIN REPLICATION PASSWORD '$(secret replicator)'" \
        "CREATE DATABASE app OWNER load" \
        "SELECT pg_create_physical_replication_slot(name) FROM unnest(ARRAY['n2', 'n3']) name" >/dev/null
}

init_standby() { # NODE PRIMARY
    as_postgres "$1" env PGPASSFILE=/var/lib/postgresql/pgpass "$bin/pg_basebackup" -D "$data" -h "$(address_of "$2")" \
        -U replicator -S "$1" -X stream -c fast -N
    follow "$1" "$2" >"$root/$1/data/$pg_version/main/postgresql.auto.conf"
    touch "$root/$1/data/$pg_version/main/standby.signal"
    chown -R postgres:postgres "$root/$1/data"
    start "$1"
}

prepare_folder() {
    local folder=$root/$1/data
    mkdir -p "$folder/$pg_version"
    for user in admin load replicator; do
        echo "$user" >"$folder/$user.pass"
        echo "*:*:*:$user:$user"
    done >"$folder/pgpass"
    own_settings "$1" >"$folder/$pg_version/node.conf"
    chmod 600 "$folder"/*pass
    chown -R postgres:postgres "$folder"
}

sql() { # NODE STATEMENT...: on that node, as the superuser
    local node=$1 statements=()
    shift
    for statement in "$@"; do statements+=(-c "$statement"); done
    in_switch env PGPASSFILE="$root/pgpass" PGCONNECT_TIMEOUT=2 psql -XAtq -v ON_ERROR_STOP=1 -h "$(address_of "$node")" \
        -U admin -d "${database:-postgres}" "${statements[@]}"
}

start() {
    on_node "$1" "$here/service" start
}

is_primary() { [ "$(sql "$1" "SELECT pg_is_in_recovery()" 2>/dev/null)" = f ]; }

primary() {
    for node in "${databases[@]}"; do ! is_primary "$node" || echo "$node"; done
}

streams() {
    [ "$(sql "$1" "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'")" = 2 ]
}

# ---- all of it ----

up() {
    echo "*:*:*:admin:admin" >"$root/pgpass"
    chmod 600 "$root/pgpass"
    switch_up
    for node in "${databases[@]}" "${clients[@]}"; do boot "$node"; done
    start_power_agent
    for node in "${databases[@]}"; do prepare_folder "$node"; done
    init_primary n1
    init_standby n2 n1 &
    local first=$!
    init_standby n3 n1
    wait "$first"
    wait_for "replication" streams n1
}

word=$2
shift 2
"$word" "$@"
