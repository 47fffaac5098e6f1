# SPDX-License-Identifier: MIT
# For lab tests, sourced:  . tests/support/lab.sh "$1" NAME
#
# Skips (77) when this host cannot hold a lab, takes the lab NAME down at the end whatever happens, and
# keeps the output of commands in $work.
set -euo pipefail
. tests/support/postgres.sh
. tests/support/assertions.sh
ordeal=$1/ordeal
lab=$2
labs=/var/lib/ordeal/labs
work=$(mktemp -d)
exec {stdout}>&1
trap 'status=$?; last_words $status; "$ordeal" lab down --name "$lab" >/dev/null 2>&1; rm -rf "$work"; exit $status' EXIT
trap 'exit 1' INT TERM

# Whatever until_ok waited for may have ended the test, and what it said of that went where nobody reads it.
last_words() { # STATUS; for traps, whose output would go there, too
    exec >&"$stdout" 2>&1
    [ "$1" -eq 0 ] || cat "$work/until" 2>/dev/null || true
    [[ $1 == @(0|77) || -z ${RESULTS-} ]] || find "$work" ${more_runs:+"$more_runs"} -name journal.ndjson -printf '%h\n' |
        tar -czf "$RESULTS/$lab.tar.gz" -T - 2>/dev/null || true
    malformed_events "$work"/*err "$work"/*.out || return 0
    echo "FAIL: a run wrote a malformed event"
    status=1 # the trap exits with it
}

lab_up() {
    expect 0 "$ordeal" lab up --name "$lab" ${POSTGRES_VERSION:+--postgres "$POSTGRES_VERSION"} "$@"
}

as_external() { # prints the path of a topology with which Ordeal takes the lab for a cluster of its user
    sed 's/^kind: lab$/kind: external/' "$labs/$lab/topology.yaml" >"$work/external.yaml"
    echo "$work/external.yaml"
}

on() { # NODE COMMAND...
    local node=$1
    shift
    "$ordeal" lab exec --name "$lab" "$node" -- "$@"
}

sql() { # NODE STATEMENT
    on "$1" psql -XAtq -v ON_ERROR_STOP=1 -U ordeal_admin -d postgres -c "$2"
}

workload_sql() { # NODE STATEMENT
    on "$1" psql -XAtq -v ON_ERROR_STOP=1 -U ordeal_admin -d ordeal -c "$2"
}

# What node.torn-write takes for the table of a run's workload.
create_workload_table() { # PRIMARY
    workload_sql "$1" "CREATE SCHEMA ordeal; COMMENT ON SCHEMA ordeal IS 'ordeal run test';
        CREATE TABLE ordeal.journal AS SELECT g AS row, repeat('x', 1800) AS text FROM generate_series(1, 800) g"
}

# 200 pages of that table that are on the disk of every node, and were changed since its last checkpoint: each
# node.torn-write takes one, which stays torn on the disk until the next checkpoint.
write_everywhere() { # PRIMARY STANDBY...
    local node
    create_workload_table "$1"
    sql "$1" CHECKPOINT
    until_ok 10 all_have "$1" $(($# - 1))
    for node in "${@:2}"; do sql "$node" CHECKPOINT; done
    workload_sql "$1" "DELETE FROM ordeal.journal WHERE row % 4 = 0"
    until_ok 10 all_have "$1" $(($# - 1))
}

all_have() { # PRIMARY COUNT: so many standbys have all of its WAL, replayed and on the disk
    [ "$(sql "$1" "SELECT count(*) FROM pg_stat_replication
        WHERE least(flush_lsn, replay_lsn) >= pg_current_wal_lsn()")" = "$2" ]
}

start_postgres() { # NODE: as the HA manager would
    local data bin
    data=$(sed -n 's/^  data: //p' "$labs/$lab/topology.yaml") bin=$(sed -n 's/^  bin: //p' "$labs/$lab/topology.yaml")
    on "$1" setpriv --reuid postgres --regid postgres --init-groups --reset-env \
        "$bin/pg_ctl" -D "$data" -s -w -l /dev/null start >/dev/null
}

[ "$(id -u)" -eq 0 ] || skip "a lab needs root"
