#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 150 s
# limit: 1800 s
# With only port 22 open, deploy works with direct logins, a failover is tested through a bastion, and
# `halt` ends an isolation through a jump host that is the isolated node itself.
. tests/support/lab.sh "$1" unused
root=$(mktemp -d -p /var/tmp)
staging=$PWD/tests/support/external/staging.sh
trap 'status=$?; "$staging" "$root" down; rm -rf "$work" "$root"; exit $status' EXIT
ordeal=$(realpath "$ordeal")
site=$root/runner/site

hosts() { "$staging" "$root" "$@"; }
cli() { hosts runner "$ordeal" "$@" -t "$site/topology.yaml"; }
is_isolated() { hosts on "$1" nft list tables | grep -q ordeal_; }
stayed_connected() { ! grep 'lost the connection to' "$1/journal.ndjson" || fail "$1: a connection was lost"; }

init() { # SSH_OPTION...
    expect 0 hosts runner "$ordeal" init deploy@pg-01 --client app-01 --endpoint app-01:5000 -o "$site" --force "$@"
}

all_through_ssh() {
    expect 0 cli status
    [ "$(grep -c 'agent answers through SSH' "$work/out")" -eq 4 ] || fail "$(cat "$work/out")"
}

passes() { # WAY SCENARIO
    local run=$root/runner/$1-$2
    hosts healthy
    expect 0 cli run "$PWD/scenarios/$2.yaml" -o "$run"
    stayed_connected "$run"
    echo "table: $1: $2: $(head -n 1 "$run/summary.txt")"
}

halt_ends_isolation() { # WAY
    local primary running status=0 run=$root/runner/$1-halted
    hosts healthy
    primary=$(hosts primary)
    cli run "$PWD/scenarios/primary-isolated.yaml" -o "$run" >"$work/run.out" 2>"$work/run.err" &
    running=$!
    until_ok 60 grep -qs '"event":"fault.injected"' "$run/journal.ndjson"
    is_isolated "$primary" || fail "$1: $primary is not isolated"
    expect 0 cli halt
    says "^$primary +halted"
    ! is_isolated "$primary" || fail "$1: $primary is still isolated"
    echo "table: $1: $(tail -n 1 "$work/out")"
    wait "$running" || status=$?
    [ "$status" -eq 3 ] || fail "$1: the halted run exited with $status: $(cat "$work/run.err" "$work/run.out")"
    stayed_connected "$run"
    expect 0 cli resume
}

hosts up >"$work/out" 2>&1 || fail "no cluster: $(cat "$work/out")"
hosts firewall on
init
expect 0 cli deploy --yes
all_through_ssh

hosts firewall bastion
init --jump deploy@bastion
all_through_ssh
passes bastion primary-isolated

hosts firewall on
hosts healthy
init --jump "deploy@$(hosts primary)"
halt_ends_isolation primary
