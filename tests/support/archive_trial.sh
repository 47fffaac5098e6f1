# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# Both servers of loopback_cluster.sh archive, with pgBackRest at hand. Sourced after that file.
shared=$work/volume/shared
install -d -o postgres "$shared" "$shared"/{repo,lock,spool,files}
printf '%s\n' '[global]' "repo1-path=$shared/repo" "lock-path=$shared/lock" "spool-path=$shared/spool" compress-type=lz4 \
    log-level-file=off '[main]' "pg1-path=$work/node/data" "pg1-socket-path=$shared/lock" >pgbackrest.conf
pgbackrest="$(command -v pgbackrest) --config=$work/pgbackrest.conf --stanza=main"
echo 'local all all trust' >>volume/db1/data/pg_hba.conf
echo 'local all all trust' >>volume/db2/data/pg_hba.conf
on_node db1 "${as_postgres[@]}" "$bin/pg_ctl" -sw -D "$work/node/data" -l "$work/node/log" restart \
    -o "-c listen_addresses=127.0.0.11 -k $shared/lock -c archive_mode=on"
on_node db2 "${as_postgres[@]}" "$bin/pg_ctl" -sw -D "$work/node/data" -l "$work/node/log" restart \
    -o "-c listen_addresses=127.0.0.12 -c unix_socket_directories= -c archive_mode=on"
# shellcheck disable=SC2086
on_node db1 "${as_postgres[@]}" $pgbackrest stanza-create

ask() { "$bin/psql" -qXAt -v ON_ERROR_STOP=1 -h "$1.test" -U postgres "${@:2}"; }
beside_server() { nsenter -t "$(head -1 "volume/$1/data/postmaster.pid")" -m --wd="$work" "${@:2}"; } # HOST COMMAND...

archive_with() { # COMMAND
    local host
    for host in db1 db2; do
        ask $host -c "ALTER SYSTEM SET archive_command = \$v\$$1\$v\$" -c 'SELECT pg_reload_conf(), pg_sleep(0.2)' >/dev/null
    done
}

really_archives() {
    local segment deadline=$((SECONDS + 120))
    segment=$(ask db1 -c "SELECT pg_logical_emit_message(false, '', '')" -c 'SELECT pg_walfile_name(pg_switch_wal())' | tail -1)
    until [ "$(ask db1 -c "SELECT last_archived_wal >= '$segment' FROM pg_stat_archiver")" = t ]; do
        [ $SECONDS -lt $deadline ] || fail "$segment is not archived: $(tail -5 volume/db1/log)"
        sleep 0.2
    done
}

# The outcome on db1 and on db2, and then each finding that concerns the archiver of a member.
answer() {
    "$programs/ordeal" doctor -t topology.yaml --json >out 2>err || true
    python3 -c 'import json
d = json.load(open("out"))
def has(key, node): return any((f["id"], f["node"]) == ("archive-status", node) for f in d[key])
print(*("unsound" if has("findings", n) else "unchecked" if has("not_checked", n) else "sound" for n in ("db1", "db2")),
      *("[%s %s: %s]" % (f["id"], f["node"], f["what"]) for f in d["findings"]
        if f["id"] == "member-not-compared" or f["id"].startswith("member-") and "archiv" in f["what"]))'
}

answers() { # PATTERN [TEXT in doctor's output]
    local got
    got=$(answer)
    # shellcheck disable=SC2053
    [[ $got == $1 ]] || fail "$got, and not $1: $(ask db1 -c 'SHOW archive_command'): $(grep 'could not be tried' out)"
    output_has "${2-}"
}
