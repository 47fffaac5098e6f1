# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154,SC2016
# An application that shares a lab with Ordeal, and knows nothing of it; sourced after lab.sh. It has its own tables, files and
# base backup, and commits ten times a second. Its data fills 60% of the volumes, and its archiver is 10 s behind.
# The archiver is WAL-G if that is on PATH, and else pgBackRest. Ordeal only serves to enter the nodes.
. tests/support/other_files.sh
topology=$labs/$lab/topology.yaml
repository=$labs/$lab/archive

topology_value() { sed -nE "s/.*[ {]$1: ([^, ]*).*/\\1/p" "$topology" | head -n 1; } # KEY
as_postgres() { on "$1" setpriv --reuid postgres --regid postgres --init-groups --reset-env "${@:2}"; } # NODE COMMAND...
archiver() { as_postgres "$1" "$program" "--config=$config" "${@:2}"; } # NODE ARGUMENT...
primary() { for node in $members; do [ "$(sql "$node" 'SELECT pg_is_in_recovery()' 2>/dev/null)" != f ] || echo "$node"; done; }
shop() { on "$1" psql -XAtq -v ON_ERROR_STOP=1 -U ordeal_admin -d shop -c "$2"; } # NODE STATEMENT

set_everywhere() { # NAME VALUE
    local node
    for node in $members; do
        sql "$node" "ALTER SYSTEM SET $1 = \$value\$$2\$value\$"
        sql "$node" 'SELECT pg_reload_conf()' >/dev/null
    done
}

kib_until() { # PERCENT NODE: how much more its volume takes until it is so full
    local size used
    read -r size used < <(on "$2" df -k --output=size,used "$pg_data" | tail -n 1)
    echo $((size * $1 / 100 - used))
}

# Each row takes a page of its own, so that the table needs little WAL. That WAL and a file make up the rest of the 60%.
create_tables() {
    sql n1 "CREATE ROLE shop LOGIN PASSWORD 'shop'"
    sql n1 'CREATE DATABASE shop OWNER shop'
    shop n1 "SET ROLE shop; CREATE TABLE orders (id uuid DEFAULT gen_random_uuid());
        CREATE TABLE stock (id int, note text) WITH (fillfactor = 10);
        INSERT INTO stock SELECT g, repeat(md5(g::text), 13) FROM generate_series(1, $(($(kib_until 50 n1) / 8))) g"
    stock=$(shop n1 "$stock_digest")
}
stock_digest='SELECT count(*), sum(hashtext(stock::text)) FROM stock'

back_up() { # sets $backup to the name of the new one
    if [ "$tool" = wal-g ]; then
        archiver "$(primary)" backup-push "$pg_data" >"$work/backup.out" 2>&1 || { cat "$work/backup.out"; fail "no backup"; }
        backup=$(find "$repository/basebackups_005" -mindepth 1 -maxdepth 1 -type d -printf '%f\n' | sort | tail -n 1)
    else
        archiver "$(primary)" --stanza=ordeal --type=full --no-expire-auto backup
        backup=$(find "$repository/backup/ordeal" -maxdepth 1 -name '*F' -printf '%f\n' | sort | tail -n 1)
    fi
}

# WAL-G would otherwise upload later segments ahead of PostgreSQL's request.
delay_archiver() {
    set_everywhere archive_command "while find pg_wal/archive_status/%f.ready -name '*[0-9A-F].ready' -newermt '-10 seconds' \
2>/dev/null | grep -q .; do sleep 0.5; done; WALG_UPLOAD_CONCURRENCY=1 $(sql n1 'SHOW archive_command')"
}

# psql prints an ID when its commit was acknowledged.
commit_forever() {
    local hosts
    hosts=$(sed -nE 's/.* address: ([0-9.]+),.*roles: \[database.*/\1/p' "$topology" | paste -sd ,)
    while kill -0 $$ && [ ! -e "$work/stop" ]; do
        nsenter "--net=$(topology_value network-namespace)" psql -XAtq "host=$hosts dbname=shop user=shop password=shop \
            target_session_attrs=read-write connect_timeout=2 tcp_user_timeout=4000 keepalives_idle=2 keepalives_interval=1" \
            <<<'INSERT INTO orders DEFAULT VALUES RETURNING id \watch 0.1' >>"$work/acknowledged" 2>>"$work/shop.log" &
        echo $! >"$work/shop.pid"
        wait $! || true
        sleep 0.2
    done 2>/dev/null
}

commits() { grep -c . "$work/acknowledged" || true; }
has_more_commits() { [ "$(commits)" -gt "$1" ]; }
has_backlog() { [ "$(sql "$(primary)" "SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'")" -gt 0 ]; }

with_small_volumes() { # LAB_FILE: prints the name of the same with data volumes of 1 GiB, and WAL sizes to match
    sed -E 's/data: 2GiB/data: 1GiB/; s/(max_wal_size|wal_keep_size): .*/\1: 96MB/; s/(min_wal_size): .*/\1: 32MB/
        s/(max_slot_wal_keep_size): .*/\1: 256MB/' "$1" >"$work/small.yaml"
    echo "$work/small.yaml"
}

bystander_begin() { # LAB_FILE [OPTION of lab up...]
    local node kib
    { sed '/^ *archive_command:/d' "$1"; grep -q '^archive:' "$1" || echo 'archive: { tool: auto }'; } >"$work/bystander.yaml"
    lab_up -t "$work/bystander.yaml" "${@:2}"
    members=$(sed -nE 's/.*\{ name: ([^,]*),.*roles: \[database.*/\1/p' "$topology")
    tool=$(topology_value tool) program=$(topology_value program) config=$(topology_value config)
    # shellcheck disable=SC2086
    plant_files $members
    create_tables
    rm -f "$work/stop"
    : >"$work/acknowledged"
    commit_forever &
    application=$!
    back_up
    (cd "$repository" && find . -type f ! -name '*.info*' ! -name '*.tmp*' ! -path './backup_reservations/*' -exec cksum {} +) \
        >"$work/archived"
    delay_archiver
    until_ok 30 has_backlog
    until_ok 30 has_more_commits 0
    for node in $members; do
        kib=$(kib_until 60 "$node")
        [ "$kib" -le 0 ] || on "$node" fallocate -l "${kib}KiB" "$pg_data/../exports"
    done
}

# It must be able to commit once more. Its last segment is then archived.
stop_application() {
    local last
    until_ok 60 has_more_commits "$(commits)"
    touch "$work/stop"
    kill "$(<"$work/shop.pid")"
    wait "$application"
    last=$(sql "$(primary)" 'SELECT pg_walfile_name(pg_switch_wal())')
    until_ok 120 has_archived "$last"
}

has_archived() { [ -n "$(find "$repository" -name "$1*" -print -quit)" ] && ! has_backlog; } # SEGMENT

# Writes the contents of both tables to $work/restored.
restore_backup() { # NAME
    local copy=/var/tmp/shop fetch
    on c1 rm -rf $copy
    on c1 install -d -o postgres -m 700 $copy
    if [ "$tool" = wal-g ]; then
        archiver c1 backup-fetch $copy "$1" 2>"$work/restore.out" || { cat "$work/restore.out"; fail "could not fetch $1"; }
        fetch='wal-fetch %f %p'
    else
        archiver c1 --stanza=ordeal --pg1-path=$copy --type=none --set="$1" restore
        fetch="--stanza=ordeal --pg1-path=$copy archive-get %f %p"
    fi
    as_postgres c1 sh -ec 'cd $0; rm -f postgresql.auto.conf standby.signal; mkdir -p pg_wal; touch recovery.signal
        echo "local all all trust" >pg_hba.conf; echo "$1" >postgresql.conf' $copy "restore_command = '$program --config=$config $fetch'
        listen_addresses = ''
        unix_socket_directories = '$copy'
        hot_standby = off
        fsync = off
        max_prepared_transactions = 110
        max_connections = 200"
    as_postgres c1 "$pg_bin/pg_ctl" -D $copy -s -W -l $copy/log start >/dev/null
    until_ok 600 has_recovered $copy
    on c1 psql -XAtq -h $copy -U shop shop -c 'TABLE orders' -c "$stock_digest" >"$work/restored" ||
        { on c1 tail $copy/log; fail "the backup $1 cannot be restored"; }
    as_postgres c1 "$pg_bin/pg_ctl" -D $copy -s -m immediate stop
}

has_recovered() { on c1 grep -qE 'ready to accept connections|database system is shut down' "$1/log"; }

# Prints how many of the protected commits a file lacks; the table stock counts as one.
lacks() { echo "$stock" | cat - "$work/protected" | grep . | sort | comm -23 - <(sort "$1") | wc -l; } # FILE

has_all_commits() { shop "$1" "TABLE orders; $stock_digest" >"$work/present" && [ "$(lacks "$work/present")" = 0 ]; } # NODE

# The file $work/unprotected may list commits that the cluster's own settings allow it to lose.
bystander_end() {
    local node
    stop_application
    touch "$work/unprotected"
    grep -vxFf "$work/unprotected" "$work/acknowledged" >"$work/protected"
    ! grep 'due to user request' "$work/shop.log" || fail "a statement or commit of the application was canceled"
    for node in $members; do
        until_ok 30 has_all_commits "$node"
        files_are_back "$node"
    done
    (cd "$repository" && cut -d ' ' -f 3 "$work/archived" | xargs cksum) | diff "$work/archived" - ||
        fail "files of the archive have changed"
    restore_backup "$backup"
    [ "$(lacks "$work/restored")" = 0 ] || fail "the restore of $backup lacks $(lacks "$work/restored") of $(commits) commits"
    echo "table: bystander: all $(grep -c . "$work/protected") commits are on every member, and $tool restores them"
}
