#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 900 s
# limit: 7200 s
# alone: its hosts use both CPUs, and it judges times
# The commands of docs/certify.md lead from Patroni's default settings to a PASS of the profile standard.
# With EXTENT=full, they also lead to a PASS of the profile full; otherwise that one is only planned.
. tests/support/staging.sh "$1"
. tests/support/unarchived.sh
topology=$root/runner/site/topology.yaml
is_asynchronous() { [ -z "$(staging sql 'SHOW synchronous_standby_names')" ]; }
is_settled() { site doctor >"$work/out" 2>&1 && ! grep -E 'advises|Cannot be certified' "$work/out"; }

# The hosts have neither swap, nor a limit on their memory, nor a watchdog.
waivers='swap,oom=the hosts share the memory of one machine'
more_waivers='worst-moment,hung-drive=the hosts have no memory limit and no watchdog'

start_with_defaults() {
    local key defaults=()
    STAGING_SHAPE=unarchived staging_up
    start_archiving
    for key in ttl loop_wait retry_timeout synchronous_mode synchronous_mode_strict postgresql.use_pg_rewind; do
        defaults+=(--set "$key=null")
    done
    expect 0 patronictl edit-config "${defaults[@]}"
    until_ok 30 is_asynchronous
}

apply_the_change() {
    says '^Cannot be certified: asynchronous replication'
    says '^  durability: quorum #'
    sed -n '/^Ordeal advises/,/^# Set this in/{//!p}' "$work/out" >"$work/block"
    expect 0 staging on pg-02 runuser -u postgres -- sh -ec "$(<"$work/block")"
    sed -i 's/^  durability: .*/  durability: quorum/' "$topology"
    until_ok 60 is_settled
}

as_reader() { # COMMAND ARGUMENT...: the arguments are added to the guide's command
    expect 0 staging runner sh -ec "PATH=${ordeal%/*}:\$PATH; $1 \"\$@\"" sh "${@:2}"
    cat "$work/out"
}

follow() { # COMMAND
    local host
    echo "\$ $1"
    case $1 in
    'ordeal deploy '* | 'ordeal undeploy '*) as_reader "$1" --yes ;;
    'ordeal doctor '*) as_reader "$1" && apply_the_change ;;
    'ordeal certify --profile full '*)
        [ "${EXTENT-}" = full ] || { cp -a "$root"/runner/certificates/{standard,full} && return; }
        as_reader "$1" --without "$waivers" --without "$more_waivers" && says '^PASS with 4 waivers'
        ;;
    'ordeal certify '*) as_reader "$1" --without "$waivers" && says '^PASS with 2 waivers' ;;
    'ordeal '*) as_reader "$1" ;;
    'patronictl '*)
        printf 'load:\n  wal-rate: 256kB/s\n' >>"$topology"
        expect 0 staging on pg-02 runuser -u postgres -- sh -ec "$1"
        ;;
    'sysctl '*) for host in pg-0{1,2,3}; do expect 0 staging on "$host" sh -ec "$1"; done ;;
    *) fail "the guide has a command that this test does not know: $1" ;;
    esac
}

mapfile -t commands < <(sed -n '/^```sh$/,/^```$/{//!p}' docs/certify.md | sed -z 's/\\\n//g')
[[ ${commands[0]} == 'ordeal init '* && ${commands[-1]} == 'ordeal undeploy '* ]] || fail "the guide's commands were not found"
[ "$(wc -w <docs/certify.md)" -le 3500 ] || fail "the guide has more than 3,500 words"
start_with_defaults
for command in "${commands[@]}"; do follow "$command"; done
