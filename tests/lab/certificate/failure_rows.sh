#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 1200 s
# limit: 3000 s
# alone: it compares measured times
# An independent client agrees with each row of a certificate of `standard` under Patroni.
#
# usage: tests/lab/certificate/failure_rows.sh BUILD [DIRECTORY]      a new one, for the certificate
. tests/support/lab.sh "$1" "t-rows-$$"
. tests/support/certificate.sh
. tests/support/patroni.sh
certificate=${2-$certificate}
conninfo() { sed -nE 's/^endpoint: . address: ([0-9.]+), port: ([0-9]+).*/host=\1 port=\2/p' "$topology"; }

lab_up -t topologies/lab-archive.yaml --manager patroni
sql "$(leader)" 'CREATE TABLE independent (at timestamptz DEFAULT now())'
on c1 sh -c "PGPASSWORD=\$(cat /var/lib/ordeal/secrets/admin.pass) exec $venv/bin/python - \
    '$(conninfo) user=ordeal_admin dbname=postgres' /tmp/stop each" <tests/support/outage_client.py >"$work/client" &
client=$!
certify 0
on c1 touch /tmp/stop
wait "$client"
cat "$work/out"
[ "$(wc -l <"$work/out")" -le 40 ] || fail "the first page has more than 40 lines"

python3 -B tests/support/failure_rows.py "$certificate" "$work/client" \
    "$(sql "$(leader)" 'SELECT count(*) FROM independent')" \
    "$(sql "$(leader)" "SELECT setting FROM pg_settings WHERE name = 'archive_timeout'")"
expect 0 env PYTHONPATH=tests/support /usr/bin/python3 -B tests/reports/certificate_pages.py "$certificate"
