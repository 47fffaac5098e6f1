# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154,SC2034
# Debian's packages, with the configuration that pg_createconfig_patroni writes: port 5433, no
# password for postgres, and a pg_hba in the DCS that admits only replication from the network.
# Patroni therefore cannot rewind a former primary. Any member may be the first primary.
# It uses etcd's API v2: with etcd3, Patroni 3.0.2 takes the leader key back after a partition.
port=5433
api_port=8009
config=/etc/postgresql/$pg_version/staging

make_database_root() {
    mount_debian_root "$1"
    put "$1" /etc/patroni/dcs.yml <<<'etcd: { hosts: "10.92.0.1:2379,10.92.0.2:2379,10.92.0.3:2379" }'
    add_systemd "$1" "/usr/bin/etcd --enable-v2 --data-dir /var/lib/etcd $(etcd_options "${1#pg-0}")" /bin/true
    add_unit "$1" set-up.service <<UNIT
[Unit]
Before=patroni@$pg_version-staging.service
Wants=patroni@$pg_version-staging.service
RequiresMountsFor=$home
[Service]
Type=oneshot
ExecStart=/usr/bin/install -d -o postgres -g postgres $home /run/postgresql
ExecStart=-/usr/bin/pg_createconfig_patroni --hostip=$(address_of "$1") --network=10.92.0.0/24 --port=$port $pg_version staging
UNIT
    in_root "$1" rm /etc/systemd/system/{,multi-user.target.wants/}patroni-staging.service
}
