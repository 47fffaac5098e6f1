#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 240 s
# limit: 1800 s
# A deployed cluster gets WAL-G and an application. From there to a certificate, the user only edits the topology and
# runs Ordeal's commands.
. tests/support/staging.sh "$1"
. tests/support/certificate.sh
command -v wal-g >/dev/null || skip "WAL-G is not installed: docs/wal-g.md"
export AWS_EC2_METADATA_DISABLED=true
certificate=$root/runner/certificate
config=/etc/wal-g.yaml
data=/var/lib/postgresql/$pg_version/staging

patronictl() { staging on pg-01 patronictl -c /etc/patroni/patroni.yml "$@" --force; }
awaits_restart() { staging on "$1" grep -q '^archive_mode = ' "$data/postgresql.conf"; }

# What the administrator does to the cluster, with or without Ordeal.
grow() {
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
    staging on app-01 install -D -m 600 /dev/stdin /etc/shop/password <<<shop-secret
}

STAGING_SHAPE=unarchived staging_up
init_site
! grep '^archive:' "$root/runner/site/topology.yaml" || fail "the cluster has an archive already"
expect 0 site deploy --yes
expect 0 site doctor

grow
cat >>"$root/runner/site/topology.yaml" <<END
archive: { tool: wal-g, program: /usr/local/bin/wal-g, config: $config, files: /srv/archive }
load:
  programs:
    - { name: shop, user: shop, database: shop, password-file: /etc/shop/password }
END

expect 4 site doctor --json
python3 - "$work/out" <<'PYTHON' || fail "doctor blames the cluster for what it may not see"
import json, sys
found = json.load(open(sys.argv[1]))
errors = {one["id"] for one in found["findings"] if one["severity"] == "error"}
assert errors == {"not-listed", "not-permitted"}, errors
assert {"manager", "unhealthy", "postgres-down"} <= {one["id"] for one in found["not_checked"]}
PYTHON

expect 0 site deploy <<<yes
says '^  - archiver: .*"backup-push"'
says '^  - password-file: "/etc/shop/password"'
for host in "${hosts[@]}"; do says "^$host: ready$"; done
expect 0 site doctor

printf 'schema: ordeal/profile-1\ntitle: Short\nscenarios: [archive-and-primary-kill]\n' >"$root/runner/short.yaml"
expect 0 site certify --profile short.yaml -o certificate --without swap,oom,multixact,connection-storm,node-kill
sed 's/^/table: /' "$work/out"
states 'c["verdict"] == "PASS" and c["archiver"].startswith("wal-g ")'
states '"archive" not in {gap["name"] for gap in c["not_tested"]}'
python3 - "$certificate"/runs/*/result.json <<'PYTHON' || fail "the application did not run"
import json, sys
load, = json.load(open(sys.argv[1]))["loads"]
assert load["name"] == "shop" and load["transactions"] > 0, load
PYTHON
expect 0 site verify certificate

expect 0 site undeploy --yes
for host in "${hosts[@]}"; do staging on "$host" test ! -e /var/lib/ordeal || fail "$host has kept its policy"; done
