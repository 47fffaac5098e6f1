# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154,SC2034
# The default cluster of staging.sh on Debian 13, whatever this machine runs: that release's own
# PostgreSQL, Patroni, etcd, sshd and systemd.
export DEBIAN_RELEASE=trixie
bin=/usr/lib/postgresql/17/bin
data=$home/17/staging
config=$data

make_database_root() {
    mount_debian_root "$1"
    patroni_yml "$1" | put "$1" /etc/patroni/config.yml 600
    in_root "$1" chown -R postgres: /etc/patroni
    add_systemd "$1" "/usr/bin/etcd --data-dir /var/lib/etcd $(etcd_options "${1#pg-0}")" \
        '/usr/bin/patroni /etc/patroni/config.yml'
    printf '[Service]\nExecStartPre=+/usr/bin/chown postgres: %s\n' "$home" |
        put "$1" /etc/systemd/system/patroni-staging.service.d/owner.conf
}
