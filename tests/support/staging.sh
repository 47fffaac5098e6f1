# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# For tests on the cluster of external/staging.sh, sourced:  . tests/support/staging.sh "$1"
. tests/support/lab.sh "$1" "t-staging-$$"
root=$(mktemp -d -p /var/tmp)
# shellcheck disable=SC2034
more_runs=$root/runner # for last_words
ordeal=$(realpath "$ordeal")
cluster=$PWD/tests/support/external/staging.sh
hosts=(pg-01 pg-02 pg-03 app-01)
trap 'status=$?; last_words $status; kill $(jobs -p) 2>/dev/null || true; staging down; rm -rf "$work" "$root"; exit $status' EXIT

staging() { "$cluster" "$root" "$@"; }
user() { staging runner "$ordeal" "$@"; } # without root
site() { user "$@" -t site/topology.yaml; }

staging_up() {
    staging up >"$work/out" 2>&1 || { cat "$work/out"; fail "no cluster"; }
}

init_site() { # OPTION...
    expect 0 user init deploy@pg-01 --client app-01 --endpoint app-01:5000 -o site "$@"
}

snapshot() { # NAME
    local host
    for host in "${hosts[@]}"; do staging snapshot "$host" | sed "s/^/$host: /"; done >"$work/$1"
}

same_as() { # NAME
    snapshot now
    diff "$work/$1" "$work/now"
}

# A session's processes end a moment after its client, and standbys replay a moment later.
is_as() { until_ok 20 same_as "$1"; }
