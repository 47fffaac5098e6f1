# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# For tests on the shapes with containers:  . tests/support/containers.sh "$1" spilo|docker
. tests/support/staging.sh "$1"
. tests/support/shapes.sh
engine=${2/spilo/podman}
findmnt -t cgroup -O memory >/dev/null || skip "the hosts of containers need cgroup v1"
if [ "$2" = spilo ]; then
    command -v wal-g >/dev/null || skip "WAL-G is not installed: docs/wal-g.md"
    PATH=$PATH:/var/cache/ordeal/bin command -v versitygw >/dev/null || skip "versitygw is not installed: make s3 builds it"
    settings=/run/etc/wal-e.d/env
fi

inside() { staging on "$1" "$engine" exec -u postgres pg "${@:2}"; } # HOST COMMAND...
no_fault() { [[ $(site status) == *'no fault is active'* ]]; }

# Clients that share nothing with Ordeal.
client=(env PGPASSWORD=super-secret PGCONNECT_TIMEOUT=3 "$pg_bin/psql" -XAtq -U postgres -c 'SELECT 1' -h)
host_reaches() { nsenter -t "$(cat "$root/$1/pid")" -n "${client[@]}" "10.92.0.${2#pg-0}"; } # HOST MEMBER
member_reaches() { inside "$1" "${client[@]}" "10.92.0.${2#pg-0}"; }                         # MEMBER MEMBER

are_connected() { host_reaches "$1" "$2" && host_reaches "$2" "$1" && member_reaches "$1" "$2" && member_reaches "$2" "$1"; }

are_cut() { # MEMBER MEMBER: although both serve app-01
    local reaches
    until_ok 90 host_reaches app-01 "$1"
    until_ok 90 host_reaches app-01 "$2"
    for reaches in {host,member}_reaches\ {"$1 $2","$2 $1"}; do
        # shellcheck disable=SC2086
        expect 2 $reaches
        says 'timeout expired'
    done
}

hold() { # FAULT OPTION...: until the process $holder ends
    : >"$work/held.out"
    "$cluster" "$root" runner "$ordeal" inject "$@" --for 4m -t site/topology.yaml >"$work/held.out" 2>&1 &
    holder=$!
    until_ok 60 is_injected
}

# A memory limit is partial until the server reaches it.
is_injected() { cat "$work/held.out"; grep -qE ': (active|partial)' "$work/held.out"; }

kill_holder() {
    kill -KILL "$holder" || { cat "$work/held.out"; fail "ordeal has ended by itself"; }
    wait "$holder" 2>/dev/null || true
}

restart_container() { # HOST
    expect 0 staging on "$1" "$engine" restart pg
    until_ok 90 host_reaches app-01 "$1"
}

partition_outlasts_restart() { # TARGET PEER
    expect 0 are_connected "$1" "$2"
    hold network.partition --target "$1" --with "peers=$2"
    are_cut "$1" "$2"
    restart_container "$1"
    are_cut "$1" "$2"
    kill_holder
    until_ok 60 are_connected "$1" "$2"
    until_ok 20 no_fault
    staging healthy
}

# The volume stays, and all other files are the image's again.
recreate_container() { # HOST
    expect 0 staging on "$1" sh -ec "$engine stop pg; $engine rm pg; create-pg; $engine start pg"
    until_ok 90 host_reaches app-01 "$1"
    staging healthy
}

copy_to_client() { staging on pg-01 "$engine" exec pg tar -chC / "${@#/}" | staging on app-01 tar -xC /; } # PATH...

# The shape spilo, with a client that can restore.
deploy_with_archive() {
    STAGING_SHAPE=spilo staging_up
    copy_to_client /usr/local/bin/wal-g /usr/bin/envdir "$settings" /usr/lib/locale/locale-archive
    deploy_site
}
