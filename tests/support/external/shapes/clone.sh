# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# The default cluster, with its bare client. pgBackRest archives to two repositories that the members
# share: ROOT/archive/staging and ROOT/archive/production.

add_shape() { # HOST
    install -d -o postgres "$root"/archive/{,staging,production}
    among_hosts mount --mkdir --bind "$root/archive" "$root/$1/root/srv/archive"
    printf '%s\n' '[global]' repo1-path=/srv/archive/staging repo2-path=/srv/archive/production compress-type=lz4 \
        log-level-file=off '[main]' "pg1-path=$data" | put "$1" /etc/pgbackrest/pgbackrest.conf
    in_root "$1" sed -i 's|shared_buffers: 32MB|&, archive_mode: "on", archive_command: pgbackrest --stanza=main archive-push %p|' \
        /etc/patroni/patroni.yml
}

provision() { on_host pg-01 runuser -u postgres -- pgbackrest --stanza=main stanza-create; }
