# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# For tests through a connection string, sourced:  . tests/support/url.sh "$1"
#
# The test goes on in namespaces of its own, with its own loopback and /etc/hosts; all its processes
# end with it. Ordeal and the servers run as `nobody`, in $work. Server N listens on 127.0.0.N, and
# its role `app` may only create a schema in the database `app`.
if [ $$ -ne 1 ] && [ "$(id -u)" -eq 0 ]; then
    exec unshare --net --ipc --pid --mount-proc --kill-child "$0" "$@"
fi
. tests/support/lab.sh "$1" "t-url-$RANDOM$RANDOM"
. tests/support/patroni.sh
. tests/support/unprivileged.sh
ip link set lo up
mount -t tmpfs tmpfs /dev/shm
echo '127.0.0.1 localhost' >"$work/etc-hosts"
chown nobody "$work/etc-hosts"
mount --bind "$work/etc-hosts" /etc/hosts
trap 'status=$?; last_words $status; kill -9 -1 2>/dev/null || true; wait 2>/dev/null; rm -rf "$work"; exit $status' EXIT
cd "$work" || exit
password=correct-horse
# shellcheck disable=SC2034 # for the tests
url=postgres://app:$password@db.test/app

cat >bin/start <<'END'
#!/bin/sh
# start N [DIRECTORY]
mkdir -p "socket$1"
exec pg_ctl -D "${2-data$1}" -swl "log$1" -o "-h 127.0.0.$1 -k $PWD/socket$1" start
END
cat >bin/stop <<'END'
#!/bin/sh
exec pg_ctl -D "data$1" -swm "${2-immediate}" stop
END
cat >bin/point <<'END'
#!/bin/sh
# point N: db.test leads to that server; the file is never empty in between
printf '127.0.0.1 localhost\n127.0.0.%s db.test\n' "$1" 1<>/etc/hosts
END
cat >bin/admin <<'END'
#!/bin/sh
# admin N STATEMENT...
server=$1
shift
printf '%s;\n' "$@" | psql -XAtq -v ON_ERROR_STOP=1 -h "$PWD/socket$server" -U postgres "${DATABASE-app}"
END
chmod a+rx bin/*
admin() { as_user admin "$@"; }

new_server() { # N
    expect 0 as_user initdb -D "data$1" -NU postgres --auth-local=trust --auth-host=scram-sha-256
    echo 'host all all 127.0.0.0/8 scram-sha-256' >>"data$1/pg_hba.conf"
    as_user start "$1"
    as_user DATABASE=postgres admin "$1" "CREATE ROLE app LOGIN PASSWORD '$password'" 'CREATE DATABASE app' \
        'GRANT CREATE ON DATABASE app TO app'
}

new_standby() { # N PRIMARY
    rm -rf "data$1"
    expect 0 as_user pg_basebackup -h "$work/socket$2" -U postgres -D "data$1" -RN -c fast
    as_user start "$1"
}

schemas() { admin "$1" "SELECT count(*) FROM pg_namespace WHERE nspname LIKE 'ordeal%'"; } # N

# Sets $pooler, its URL, and $pgbouncer, its PID.
new_pgbouncer() { # SERVER-PARAMETERS [SETTING...]
    cat >pgbouncer.ini <<END
[databases]
app = $1
[pgbouncer]
listen_addr = 127.0.0.1
unix_socket_dir =
auth_file = users.txt
admin_users = app
$(printf '%s\n' "${@:2}")
END
    echo "\"app\" \"$password\"" >users.txt
    "${user[@]}" /usr/sbin/pgbouncer -q pgbouncer.ini &
    # shellcheck disable=SC2034 # for the tests
    pgbouncer=$!
    pooler=postgres://app:$password@127.0.0.1:6432/app
    until_ok 10 pooled_settings
}
new_pooler() { new_pgbouncer "host=127.0.0.$1 pool_size=1" 'pool_mode = transaction'; } # N
pooled_settings() { psql -XAt "$pooler" -c 'SELECT pg_backend_pid(), json_agg(setting) FROM pg_settings'; }
