# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# A user's way through a cluster of external/shapes, without any edit. Sourced after staging.sh.

# Without what Patroni, PostgreSQL and WAL-G write after a failover or a read of the archive, and
# without the processes that Spilo starts on a new primary.
snapshot() { # NAME
    local host
    for host in "${hosts[@]}"; do staging snapshot "$host" | sed "s/^/$host: /"; done |
        grep -vE "pgpass|walg_decompressor_cache|PGSQL|/postgresql\.conf|\.backup'|process root pgrep|process 5101 (once_primary|pgqd|psql)" >"$work/$1"
    # An archive_command may be running now. One that runs at the end must exit.
    [ "$1" != before ] || sed -Ei '/: process (postgres|5101) (timeout|sh|pgbackrest|wal-g)$/d' "$work/$1"
}

has_endpoint() { [ -n "$(staging on "$1" ip address show to "$(staging endpoint | cut -d : -f 1)")" ]; }

deploy_shape() { # SHAPE; leaves the output of doctor
    STAGING_SHAPE=$1 staging_up
    deploy_site
}

deploy_site() {
    snapshot before
    expect 0 user init deploy@pg-01 --client app-01 --endpoint "$(staging endpoint)" -o site
    expect 0 site deploy --yes
    [ "$(grep -c ': ready$' "$work/out")" = 4 ] || { cat "$work/out"; fail "a host is not ready"; }
    expect 0 site doctor
}

unwrap() { sed -zEi 's/\n +/ /g' "$work/out"; }
run_doctor() { expect 0 site doctor; unwrap; } # a finding is one line, with its fix

printed_commands() { # RULE; after run_doctor
    sed -n "s/^warning \[$1\].* fix: //p" "$work/out" | awk -F '`' '{ for (i = 2; i < NF; i += 2) print $i }'
}

nothing_is_missing() {
    run_doctor
    ! grep -E '^Missing for|\[archive-list-only\]' "$work/out" || fail "doctor still names a need"
}

# Keeps the profile's checks. All of the scenarios must run.
shorten_profile() { # PROFILE SCENARIOS: writes the runner's short.yaml
    {
        printf 'schema: ordeal/profile-1\ntitle: Part of %s\nscenarios: [%s]\n' "$1" "$2"
        sed -n '/^checks:/,$p' "scenarios/$1.yaml"
    } | install -m 644 /dev/stdin "$root/runner/short.yaml"
}

part_of_smoke_passes() { # SCENARIOS
    shorten_profile smoke "$1"
    expect 0 site run short.yaml -o smoke
    sed '/^$/Q; s/^/table: /' "$work/out"
}

leaves_nothing() {
    expect 0 site undeploy --yes
    is_as before
    ! grep -rl ordeal_ "$root"/*/changes/etc || fail "these files name Ordeal's roles"
}
