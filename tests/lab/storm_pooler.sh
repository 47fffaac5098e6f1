#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 35 s
# The same clients come to PostgreSQL itself and through the pooler of the lab: all get in both ways, and through the pooler
# the server has few sessions for them. The pooler comes back when it dies and when its node boots, and after a failover
# clients find the new primary through it.
. tests/support/lab.sh "$1" "t-pooler-$$"

storm() { # PORT [KEY=VALUE]...: its last look is in $work/out
    local parameter with=(--with port="$1")
    for parameter in "${@:2}"; do with+=(--with "$parameter"); done
    expect 0 "$ordeal" inject postgres.connect-storm -t "$topology" --target c1 "${with[@]}" --for 4s
}
through_pooler() { # NODE STATEMENT: as the workload's user, from the client node
    on c1 sh -c 'PGPASSWORD=$(cat /var/lib/ordeal/secrets/load.pass) exec psql -XAtq "$1" -c "$2"' - \
        "host=$1 port=6432 user=ordeal_load dbname=ordeal sslmode=verify-full sslrootcert=/var/lib/ordeal/pki/ca.crt" "$2"
}
pooler_of() { on "$1" pidof pgbouncer; }
another_pooler() { # NODE PID
    local now
    now=$(pooler_of "$1") && [ "$now" != "$2" ]
}

expect 4 unshare --mount sh -c 'mount --bind /dev/null /usr/sbin/pgbouncer && exec "$@"' - \
    "$ordeal" lab up --name "$lab" -t topologies/lab-pooler.yaml
says 'program pgbouncer is missing'
says 'Install the package pgbouncer'
lab_up -t topologies/lab-pooler.yaml
topology=$labs/$lab/topology.yaml
[ "$(on n1 stat -c '%a %U' /var/lib/ordeal/pooler/userlist.txt)" = "600 postgres" ] || fail "who reads the pooler's secrets"
on n1 grep -q "ordeal-$lab/n1/pooler" "/proc/$(pooler_of n1)/cgroup" || fail "the pooler is not in a group of its own"

storm 5432 kind=hold clients=40
says ': active, 40 of 40 clients have a session, sessions on the server: 40,'
storm 6432 kind=hold clients=40
says ': active, 40 of 40 clients have a session, sessions on the server: ([1-9]|10),'
echo "table: through the pooler $(grep -o '40 of 40 .* on the server: [0-9]*' "$work/out")"

first=$(pooler_of n1)
on n1 kill -9 "$first"
until_ok 10 another_pooler n1 "$first"
until_ok 10 through_pooler 10.77.0.1 'SELECT 1'

# The pool of n2 has met its server as a standby; the pooler of n1 is back before its server, which stays down.
[ "$(through_pooler 10.77.0.2 'SELECT pg_is_in_recovery()')" = t ] || fail "n2 is no standby"
expect 0 "$ordeal" lab power cut n1 --name "$lab"
sql n2 'SELECT pg_promote()' >"$work/promoted"
expect 0 "$ordeal" lab power on n1 --name "$lab"
until_ok 10 pooler_of n1
storm 6432 clients=10 timeout=1s
says ': active, [1-9][0-9]* connections/s'
