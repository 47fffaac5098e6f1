#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The profile `standard` on a lab with 3 GB in 3 databases, 20,000 tables, volumes that are 65 % full and an
# archiver that is a minute behind, while pgbench writes. Needs 25 GB of disk.
#
# usage: tests/soak/large.sh BUILD archive|patroni RUNS      the lab, and the directory for the runs
. tests/support/lab.sh "$1" "large-$2"
. tests/support/large.sh

fill_volume() { # NODE
    local size used
    read -r size used < <(on "$1" df -B1 --output=size,used "$pg_data" | tail -n 1)
    [ "$used" -ge $((size * 65 / 100)) ] || on "$1" fallocate -l $((size * 65 / 100 - used)) /var/lib/postgresql/ballast
}

# The lab completes a segment every 5 s, and one that is younger than a minute takes 8 s.
delay_archiver() { # NODE
    sql "$1" "ALTER SYSTEM SET archive_command = \$a\$[ -z \"\$(find %p -mmin -1)\" ] || sleep 8; $(sql "$1" 'SHOW archive_command')\$a\$"
    sql "$1" 'SELECT pg_reload_conf()' >/dev/null
}

is_a_minute_behind() {
    sleep 1
    [ "$(sql n1 "SELECT min(modification) < now() - interval '60 s' FROM pg_ls_archive_statusdir() WHERE name ~ 'ready'")" = t ]
}

# pgbench exits at each failover.
keep_writing() {
    local hosts password
    hosts=$(for node in n1 n2 n3; do on $node hostname -I | grep -o '10\.77\.0\.[0-9]*'; done | paste -sd,)
    password=$(on c1 cat "$(sed -n 's/.*workload:.*password-file: \([^ ,}]*\).*/\1/p' "$topology")")
    while [ -d "$work" ]; do
        on c1 env PGPASSWORD="$password" timeout 40 "$pg_bin/pgbench" -n -N -c 4 -R 50 -T 30 \
            "host=$hosts user=ordeal_load dbname=ordeal target_session_attrs=read-write connect_timeout=2" >"$work/writes" 2>&1 || sleep 1
    done
}

written() { workload_sql n1 'SELECT count(*) FROM pgbench_history'; }

large_lab_up "$2" 7GiB
sql n1 'CREATE DATABASE shop'
sql n1 'CREATE DATABASE billing'
for database in ordeal shop billing; do
    add_data $database 8
    add_tables $database 1 6667
done
workload_sql n1 'GRANT ALL ON pgbench_accounts, pgbench_branches, pgbench_history TO PUBLIC'
checkpoint_everywhere
for node in n1 n2 n3; do
    fill_volume $node
    delay_archiver $node
done
keep_writing &
sql n1 "SELECT pg_logical_emit_message(false, 'test', ''), pg_switch_wal() FROM generate_series(1, 9)" >/dev/null
until_ok 300 is_a_minute_behind
before=$(written)
[ "$before" -gt 0 ] || fail "pgbench does not write: $(cat "$work/writes")"
echo "ready after $SECONDS s: $(sql n1 'SELECT pg_size_pretty(sum(pg_database_size(oid))) FROM pg_database')"

"$ordeal" run standard --strict -t "$topology" -o "$3" || fail "exit $?"
! grep -r --include=report.txt 'Ordeal rebuilt' "$3" || fail "a member was rebuilt"
[ "$(written)" -gt $((before + 10000)) ] || fail "pgbench has stopped: $(cat "$work/writes")"
echo "ok large $2 ($SECONDS s)"
