#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 20 s
# alone: it limits the time of a login
# With agents behind a nearly full PgBouncer, the application can still log in and take its backup.
. tests/support/loopback_cluster.sh "$@"

printf '%s\n' '[databases]' 'app = host=127.0.0.11 pool_size=3' '[pgbouncer]' 'listen_addr = 127.0.0.1' \
    'unix_socket_dir =' 'auth_type = trust' 'auth_file = users' >pgbouncer.ini
echo '"load" ""' >users
"${as_postgres[@]}" /usr/sbin/pgbouncer -q pgbouncer.ini &
sql 'CREATE ROLE backup LOGIN'
sed -i 's/^endpoint:.*/endpoint: { address: 127.0.0.1, port: 6432 }/' topology.yaml
printf '%s\n' 'schema: ordeal/scenario-1' 'title: Pause' 'baseline: { for: 1s }' 'method: [{ pause: 5s }]' \
    'checks: { durability: {} }' >pause.yaml

ordeal_gives 0 'gave its connections back' run pause.yaml -t topology.yaml -o run &
while sleep 0.2 && kill -0 $! 2>/dev/null; do
    timeout 2 "$bin/psql" -Xq -h 127.0.0.1 -p 6432 -U load app -c SELECT >/dev/null || { cat out; exit 1; }
    if [ ! -e dump.sql ] && grep -qs step.start run/journal.ndjson; then
        "$bin/pg_dump" -h db1.test -U backup app >dump.sql
    fi
done
wait $!
output_has 'pooler in session mode'
grep -q '^COPY ordeal.journal' dump.sql
