# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# For lab tests of the data that `disaster` keeps; sourced after lab.sh and archive.sh.
topology=$labs/$lab/topology.yaml
members='n1 n2 n3'

# A lab with the tables customers and orders, and a short `disaster` as the scenario.
lab_with_tables() { # TOOL PROGRAM [EDIT of the lab's file]
    sed 's/for: 20s/for: 4s/; s|300/s|50/s|; /^  restore:/d' scenarios/disaster.yaml >"$work/scenario.yaml"
    sed "s#TOOL#$1#; s#PROGRAM#$2#; s#\[client\], volumes: { system: 320MiB#[client], volumes: { system: 2GiB#; ${3-}" \
        "$work/lab.yaml" >"$work/now.yaml"
    lab_up -t "$work/now.yaml"
    data=$(sed -n 's/^  data: //p' "$topology")
    for table in customers orders; do
        sql n1 "CREATE TABLE $table AS SELECT g AS id, repeat(md5(g::text), 4) AS note FROM generate_series(1, 30000) g"
    done
    sql n1 'VACUUM FREEZE'
    wanted=$(digest n1)
}

# The same with WAL-G, whose backups have a tar part for each of the tables. Needs wal_g.sh.
wal_g_lab_with_tables() {
    lab_with_tables wal-g "$walg"
    files=$(sed -nE 's/^archive:.* files: ([^, ]*).*/\1/p' "$topology")
    on n1 cat "$config" >"$work/base.yaml"
    configure "$members c1" 'WALG_DELTA_MAX_STEPS: 5' 'WALG_TAR_SIZE_THRESHOLD: 4000000'
}

digest() { sql "$1" 'SELECT count(*), sum(hashtext(t::text)) FROM (TABLE orders UNION ALL TABLE customers) t'; }
has_data() { [ "$(digest "$1")" = "$wanted" ]; }
all_have_data() { for node in $members; do until_ok 10 has_data "$node"; done; }
primary() { for node in $members; do [ "$(sql "$node" 'SELECT pg_is_in_recovery()' 2>/dev/null)" != f ] || echo "$node"; done; }
holders() { for node in $members; do ! on "$node" test -e "$data.ordeal-kept" || echo "$node"; done; }
discard_copy() { expect 0 "$ordeal" recover --discard-copy -t "$topology"; }
has_copies() { [ "$(holders | wc -l)" = "$1" ] || fail "not $1 copies: $(holders)"; }

# Leaves room for the server, but not for a copy. XFS frees a removed file later, and a truncated one at once.
fill_volumes() {
    for node in $members; do
        # shellcheck disable=SC2016
        on "$node" sh -c 'cd /var/lib/postgresql; : >filler; set -- $(df -B1 --output=size,avail . | tail -n 1)
            fallocate -l $(($2 - $1 * 22 / 100)) filler'
    done
}

# Overwrites 1 KiB of the table orders in the file of one member.
damage_page() { # NODE
    sql "$1" CHECKPOINT
    head -c 1024 /dev/zero | tr '\0' x |
        on "$1" dd of="$data/$(sql "$1" "SELECT pg_relation_filepath('orders')")" bs=1024 seek=28 conv=notrunc status=none
}

remove_part_of_orders() { # BACKUP'S DIRECTORY, FILE OF THE TABLE
    local part
    part=$(on c1 cat "$1/files_metadata.json" | grep -oP "part_[^\"]*(?=\": *\[[^]]*\"/$2\")")
    on c1 rm "$1/tar_partitions/$part"
}

begin_disaster() { # NAME EVENT: returns when its journal has that
    "$ordeal" run "$work/scenario.yaml" -t "$topology" -o "$work/$1" >"$work/$1.out" 2>&1 &
    runner=$!
    until_ok 180 grep -q "$2" "$work/$1/journal.ndjson"
}

# Runs the command with --start-from in the last output.
follow_printed_advice() {
    local -a words
    # shellcheck disable=SC2016
    read -ra words < <(unwrapped "$work/out" | sed -n 's/.* run `ordeal \(recover[^`]*--start-from[^`]*\)`.*/\1/p')
    "$ordeal" "${words[@]}" >"$work/out" 2>"$work/err" || true
    says 'is the primary, and the other members follow it'
}

# As docs/recover.md says.
start_from_copy() { # RUN
    expect 0 "$ordeal" recover "$1" --start-from "$(holders)" --risk-all-data -t "$topology"
    all_have_data
    has_copies 1
}
