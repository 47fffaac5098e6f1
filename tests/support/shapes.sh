# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# A user's way through a cluster of external/shapes, without any edit. Sourced after staging.sh.

# Without what Patroni, PostgreSQL and WAL-G write after a failover or a read of the archive.
snapshot() { # NAME
    local host
    for host in "${hosts[@]}"; do staging snapshot "$host" | sed "s/^/$host: /"; done |
        grep -vE "pgpass|walg_decompressor_cache|PGSQL|/postgresql\.conf|\.backup'|process root pgrep" >"$work/$1"
}

deploy_shape() { # SHAPE; leaves the output of doctor
    STAGING_SHAPE=$1 staging_up
    snapshot before
    expect 0 user init deploy@pg-01 --client app-01 --endpoint "$(staging endpoint)" -o site
    expect 0 site deploy --yes
    [ "$(grep -c ': ready$' "$work/out")" = 4 ] || { cat "$work/out"; fail "a host is not ready"; }
    expect 0 site doctor
}

smoke() {
    expect 0 site run smoke -o smoke
    sed -n '/^$/q; s/^/table: /p' "$work/out"
}

leaves_nothing() {
    expect 0 site undeploy --yes
    is_as before
    ! grep -rl ordeal_ "$root"/*/changes/etc || fail "these files name Ordeal's roles"
}
