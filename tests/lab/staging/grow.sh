#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 240 s
# limit: 1800 s
# A deployed cluster gets WAL-G and an application. From there to a certificate, the user only edits the topology and
# runs Ordeal's commands.
. tests/support/staging.sh "$1"
. tests/support/certificate.sh
. tests/support/unarchived.sh
certificate=$root/runner/certificate

STAGING_SHAPE=unarchived staging_up
init_site
! grep '^archive:' "$root/runner/site/topology.yaml" || fail "the cluster has an archive already"
expect 0 site deploy --yes
expect 0 site doctor

start_archiving
staging on app-01 install -D -m 600 /dev/stdin /etc/shop/password <<<shop-secret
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
