# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154,SC2034
# Docker, with Patroni as pid 1 and configured through the environment; only pg-01 has a file, for
# the bootstrap. pg-01 and pg-02 use a bridge with published ports, and pg-03 the host's network.
# Each host has etcd in a second container, on the bridge. There is no archive.
# shellcheck source=tests/support/external/shapes/containers.sh
. "$here/shapes/containers.sh"
STAGING_HBA=dcs
engine=docker
image_kind=image
storage=/var/lib/docker
data=$home/data
config=$data

# A connection from a container's own host may come from the address of the bridge.
hba_rules() {
    printf '%s\n' 'local all postgres peer' \
        'host '{'all postgres','replication replicator','shop shop'}' '{127.0.0.1/32,10.92.0.0/24,172.17.0.0/16}' scram-sha-256' \
        'host all all all reject'
}

add_shape() { # HOST
    local options=(-p 5432:5432 -p 8008:8008) file=() address setting
    address=$(address_of "$1")
    [ "$1" != pg-03 ] || options=(--network host)
    if [ "$1" = pg-01 ]; then
        file=(/etc/bootstrap.yml)
        bootstrap_yml | put "$1" /srv/bootstrap.yml
        options+=(-v /srv/bootstrap.yml:/etc/bootstrap.yml:ro)
    fi
    for setting in SCOPE=staging "NAME=$1" "ETCD3_HOSTS=$etcd_hosts" RESTAPI_{LISTEN=0.0.0.0,"CONNECT_ADDRESS=$address"}:8008 \
        POSTGRESQL_{LISTEN=0.0.0.0,"CONNECT_ADDRESS=$address"}:5432 POSTGRESQL_{DATA_DIR=/pgdata/data,PGPASS=/run/postgresql/pgpass} \
        SUPERUSER_{USERNAME=postgres,PASSWORD=super-secret} REPLICATION_{USERNAME=replicator,PASSWORD=copy-secret}; do
        options+=(-e "PATRONI_$setting")
    done
    add_member "$1" --hostname "$1" -u postgres -v "$home:/pgdata" "${options[@]}" localhost/member patroni "${file[@]}"
    in_root "$1" install -d -o 5102 -m 700 /var/lib/etcd
    # shellcheck disable=SC2046
    add_container "$1" etcd -u 5102:5102 -p 2379:2379 -p 2380:2380 -v /var/lib/etcd:/etcd-data localhost/member \
        etcd --data-dir /etcd-data $(etcd_options "${1#pg-0}")
}

services() {
    echo 'start dockerd always root /usr/sbin/dockerd --bip 172.17.0.1/16 --storage-driver overlay2'
    echo 'until [ -S /run/docker.sock ] && docker version >/dev/null; do sleep 0.2; done'
    echo 'start_container etcd'
}
