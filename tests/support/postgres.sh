# SPDX-License-Identifier: MIT
# The PostgreSQL of the tests, sourced by sh or bash: the newest server among the host's packages,
# as in a lab, unless POSTGRES_VERSION names another. pg_data is the data directory on a node.
pg_version=${POSTGRES_VERSION:-$(printf '%s\n' /usr/lib/postgresql/*/bin/postgres /usr/pgsql-*/bin/postgres |
    tr -cd '0-9.\n' | sort -n | tail -n 1)}
pg_bin=/usr/lib/postgresql/$pg_version/bin
[ -x "$pg_bin/postgres" ] || pg_bin=/usr/pgsql-$pg_version/bin
[ -x "$pg_bin/postgres" ] || pg_bin=/var/cache/ordeal/postgresql/$pg_version/bin
pg_version=${pg_version%.*}
pg_data=/var/lib/postgresql/$pg_version/main
