# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# For tests on the staging cluster of the shape unarchived; sourced after staging.sh.
command -v wal-g >/dev/null || skip "WAL-G is not installed: docs/wal-g.md"
config=/etc/wal-g.yaml
data=/var/lib/postgresql/$pg_version/staging

patronictl() { staging on pg-01 patronictl -c /etc/patroni/patroni.yml "$@" --force; }
awaits_restart() { staging on "$1" grep -q '^archive_mode = ' "$data/postgresql.conf"; }

# What the administrator does to the cluster, with or without Ordeal.
start_archiving() {
    local host
    for host in "${hosts[@]}"; do
        printf '%s\n' 'WALG_FILE_PREFIX: /srv/archive' 'PGHOST: /var/run/postgresql' 'PGUSER: postgres' |
            staging on "$host" install -m 644 /dev/stdin $config
    done
    expect 0 patronictl edit-config -p archive_mode=on -p "archive_command=/usr/local/bin/wal-g --config $config wal-push %p"
    for host in pg-0{1,2,3}; do until_ok 30 awaits_restart "$host"; done
    expect 0 patronictl restart staging
    staging healthy
    expect 0 staging on "$(staging primary)" runuser -u postgres -- wal-g --config $config backup-push "$data"
}
