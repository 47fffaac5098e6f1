#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 35 s
# The primary dies when its standbys have only the first part of a record that crosses into the next WAL segment.
# The standby that is not promoted then crashes at the timeline switch. The built-in failover starts it again.
#
# usage: tests/lab/fork_at_segment.sh BUILD
. tests/support/lab.sh "$1" "t-fork-$$"

lab_up -t topologies/lab-quorum.yaml
sql n1 'ALTER SYSTEM SET wal_writer_delay = 1'
sql n1 'SELECT pg_reload_conf()' >/dev/null
# The WAL writer flushes whole pages only. If another session commits before the walsenders have stopped, the next
# segment is used.
cat >"$work/cut.sql" <<'SQL'
DO $$
DECLARE
    segment constant bigint := 16 * 1024 * 1024;
    senders constant text := (SELECT string_agg(pid::text, ' ') FROM pg_stat_replication);
    room bigint;
    boundary pg_lsn;
BEGIN
    FOR attempt IN 1 .. 20 LOOP
        LOOP
            room := segment - (pg_current_wal_insert_lsn() - '0/0') % segment;
            EXIT WHEN room < 4000;
            PERFORM pg_logical_emit_message(false, '', repeat('x', (room / 2)::int));
        END LOOP;
        boundary := pg_current_wal_insert_lsn() + room;
        PERFORM pg_logical_emit_message(false, '', repeat('x', 5000));
        WHILE pg_current_wal_flush_lsn() <= boundary LOOP
            IF (SELECT min(flush_lsn) FROM pg_stat_replication) = boundary THEN
                EXECUTE format('COPY (SELECT WHERE false) TO PROGRAM %L', 'kill -STOP ' || senders);
                EXECUTE format('COPY (SELECT WHERE false) TO PROGRAM %L', CASE pg_current_wal_flush_lsn()
                    WHEN boundary THEN 'kill -QUIT $(head -n 1 postmaster.pid); kill -KILL '
                    ELSE 'kill -CONT ' END || senders);
            END IF;
            PERFORM pg_stat_clear_snapshot(), pg_sleep(0.001);
        END LOOP;
    END LOOP;
END $$
SQL
sed 's|clients: 8, rate: 100/s|clients: 1, rate: 2/s|' scenarios/failover.yaml >"$work/failover.yaml"
expect 0 "$ordeal" run "$work/failover.yaml" -t "$labs/$lab/topology.yaml" -o "$work/run" --watch-for 3s \
    --action "failover=! $ordeal lab exec --name $lab n1 -- psql -XU ordeal_admin -d postgres <$work/cut.sql"
grep -q 'PANIC: .*could not open file "pg_wal/00000002' "$work"/run/logs/n[23]-postgresql.log || fail "no standby crashed"
says 'n[23] crashed at the switch to timeline 2'
