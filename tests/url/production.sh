#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# A database that its owner has marked as production is written to only with --production.
. tests/support/url.sh "$1"

new_server 2
new_server 3
as_user point 2
admin 2 'CREATE DATABASE shop OWNER app' "COMMENT ON DATABASE app IS 'not production'" \
    "COMMENT ON ROLE app IS 'ordeal: production'"
expect 0 as_user ordeal doctor --url "$url"
! grep production out err || fail "a server without the mark counts as production"
says '^Next: .*ordeal run endpoint --url ".URL"$'
expect 0 as_user ordeal doctor --url "$url" --yes --max-outage 9s --password-command "echo $password"
says 'run endpoint --url ".URL" --password-command ".COMMAND" --max-outage 9s$'

psql -Xq "${url%app}shop" -c "COMMENT ON DATABASE shop IS 'Orders. Ordeal: production'"
refused() {
    expect 4 as_user ordeal "$@" --yes
    says 'database (shop|[0-9]+) on .* is marked as production'
    says 'pass --production'
}
next_xids() { for server in 2 3; do admin $server 'SELECT pg_snapshot_xmax(pg_current_snapshot())'; done; }
for server in 2 3; do admin $server 'ALTER SYSTEM SET autovacuum = off' 'SELECT pg_reload_conf()' >/dev/null; done
before=$(next_xids)
refused watch "$url" --for 1s
refused run failover --url "$url" --action 'failover=touch acted'
refused run endpoint --url "${url%app}shop"
refused gameday failover --url "$url" --action 'failover=touch acted'
refused compare-servers "${url/db.test/127.0.0.3}" "$url" --with connect-latency
expect 0 as_user ordeal doctor --url "$url"
says 'database shop is marked as production'
says '^Next: .*ordeal plan endpoint '
expect 0 as_user ordeal plan endpoint --url "$url"
says '^production .* shop'
[ "$(next_xids)" = "$before" ] || fail "something was written"
[ ! -e acted ] || fail "the action ran"

expect 0 as_user ordeal watch "$url" --for 1s --yes --production

admin 2 'REVOKE SELECT ON pg_database FROM PUBLIC'
refused watch "$url" --for 1s
admin 2 'REVOKE SELECT ON pg_shdescription FROM PUBLIC'
expect 0 as_user ordeal doctor --url "$url"
says 'may not use .*pg_shdescription'
