# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# For labs that hold data; sourced after lab.sh.
. tests/support/consumers.sh

# A shipped lab on disk, with an archive, a generous promise and room for a restore.
large_lab_up() { # NAME DATA-VOLUME
    sed -e '/^archive:/d; s/^promise:.*/promise: { durability: quorum, failover: 5m }\nstorage: disk\narchive: { tool: auto }/' \
        -e "s/data: 2GiB/data: $2/; /name: c1/s/system: 1GiB/system: $2/" \
        -e 's/max_slot_wal_keep_size: .*/max_slot_wal_keep_size: 1GB/' "topologies/lab-$1.yaml" >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
    sed -i 's/^ha: {/& rebuild-time: 10m,/' "$topology"
}

primary() {
    local node
    for node in n1 n2 n3; do [ "$(sql $node 'SELECT pg_is_in_recovery()')" = t ] || echo $node; done
}

# Each step of SCALE is 133 MiB. The pages are mostly empty, so that this writes little WAL.
add_data() { # DATABASE SCALE
    on "$(primary)" "$pg_bin/pgbench" -U ordeal_admin -q -i -I dtgvp -F 10 -s "$2" "$1" >"$work/pgbench" 2>&1 || fail "$(cat "$work/pgbench")"
}

add_tables() { # DATABASE FIRST LAST
    on "$(primary)" psql -Xq -v ON_ERROR_STOP=1 -U ordeal_admin "$1" -c "DO \$\$ BEGIN FOR i IN $2..$3 LOOP
        EXECUTE format('CREATE TABLE public.t%s (id int)', i); IF i % 500 = 0 THEN COMMIT; END IF; END LOOP; END \$\$"
}

checkpoint_everywhere() {
    local node
    sql "$(primary)" CHECKPOINT
    until_ok 300 all_have "$(primary)" 2
    for node in n1 n2 n3; do sql $node CHECKPOINT; done
}

spent() { python3 tests/support/time_spent.py "$run" "$@" || fail "wrong phases in $run"; } # PHASE [LOG]

# The primary restarts in place, and the reported redo agrees with its log.
restarts_as_logged() { # NAME SCENARIO [TOPOLOGY]
    local node
    node=$(primary)
    run_expecting 0 "$@"
    [ "$(primary)" = "$node" ] || fail "$1 ended in a failover"
    spent redo "$run/logs/$node-postgresql.log"
}

disk_lab() {
    sed 's/^archive:/storage: disk\n&/; s/max_slot_wal_keep_size: .*/max_slot_wal_keep_size: 1GB/' \
        topologies/lab-archive.yaml >"$work/lab.yaml"
    lab_up -t "$work/lab.yaml"
}

# Runs a scenario in which n1 gets a backlog, after the base backup. From then on, each of its
# uploads begins with the command BEFORE.
run_behind() { # CODE BEFORE SEGMENTS STEP CHECKS
    disk_lab
    sql n1 "ALTER SYSTEM SET archive_command = \$\$[ ! -e /tmp/behind ] || $2; $(sql n1 'SHOW archive_command')\$\$"
    sql n1 'SELECT pg_reload_conf()' >/dev/null
    cat >"$work/backlog.sql" <<SQL
\\! touch /tmp/behind
SELECT pg_logical_emit_message(false, 'test', ''), pg_switch_wal() FROM generate_series(1, $3);
CREATE TABLE on_a_standby ();
SQL
    cat >"$work/behind.yaml" <<YAML
schema: ordeal/scenario-1
title: Let the archiver fall behind
workload: { kind: ledger, clients: 2, rate: 20/s }
baseline: { for: 2s }
method: [{ action: backlog, expect: { failover: any } }, { pause: 2s }, $4]
checks: { durability: {}, $5 }
YAML
    run=$work/run-$SECONDS
    expect "$1" "$ordeal" run "$work/behind.yaml" -t "$topology" -o "$run" \
        --watch-for 0s --action "backlog=$ordeal lab exec --name $lab n1 -- psql -Xq -U ordeal_admin postgres <$work/backlog.sql"
}

# shellcheck disable=SC2034
kill_primary='{ fault: process.kill, target: { role: primary, process: everything } }'
