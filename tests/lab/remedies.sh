#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 150 s
# limit: 1800 s
# The commands in hints that need Patroni, a lab or deployed agents, each run as it was printed.
# tests/unit/orchestrator/cli/remedies.sh has the others.
# A variant of that script; patroni_defects.sh, run_residue.sh and staging/failures.sh cause the same errors.
# shellcheck disable=SC2016 # the backquotes are those of the messages
. tests/support/staging.sh "$1"
lab=t-remedies-$$
. tests/support/patroni.sh
trap 'status=$?; last_words $status; kill $(jobs -p) 2>/dev/null || true; staging down
    "$ordeal" lab down --name "$lab" >/dev/null 2>&1; rm -rf "$work" "$root"; exit $status' EXIT
PATH=${ordeal%/*}:$PATH

printed() { # PATTERN: sets $command to the first match in what the last command of expect printed
    command=$(cat "$work/err" "$work/out" | grep -oE "$1" | sed -n 1p) || true
    [ -n "$command" ] || { cat "$work/err" "$work/out"; fail "not printed: $1"; }
}
follow() { expect "$1" eval "$command"; }

refused_by_patroni() { # NAME TEXT: the run is refused for that reason, and no longer after the hint
    run_expecting 4 "$1" "$work/wait.yaml"
    says "$2"
    printed 'patronictl [^`]+'
    follow 0
    until_ok 60 starts
}
starts() { "$ordeal" run "$work/wait.yaml" -t "$topology" -o "$(mktemp -d -p "$work")"; }

cat >"$work/wait.yaml" <<YAML
schema: ordeal/scenario-1
title: Wait
workload: { clients: 2, rate: 50/s }
baseline: { for: 1s }
method: [{ name: wait, pause: 3s }]
recovery: { timeout: recovery-limit, settle: 0s }
checks: { durability: {} }
YAML

# --- Patroni ---
lab_up -t topologies/lab-patroni.yaml
patronictl pause --wait >/dev/null
refused_by_patroni paused 'Patroni is paused'
patronictl switchover --force --leader "$(leader)" --scheduled "$(date -u -d tomorrow +%FT%T+00:00)" >/dev/null
until_ok 20 eval 'patronictl list | grep "Switchover scheduled"'
refused_by_patroni scheduled 'a switchover scheduled'

# --- a run that ended with a leftover ---
"$ordeal" run "$work/wait.yaml" -t "$topology" -o "$work/unclean" >"$work/out" 2>"$work/err" &
until_ok 60 grep -qs '"phase":"method"' "$work/unclean/journal.ndjson"
on n1 nft add table inet ordeal_left
! wait $! || fail "the leftover was not found"
printed 'ordeal recover -t [^`]+'
follow 5
on n1 nft delete table inet ordeal_left
expect 0 "$ordeal" recover "$work/unclean"
says "the workload's tables are dropped"
says 'n1 +clean'

# --- the lab ---
expect 4 "$ordeal" lab up --name "$lab"
printed "ordeal lab status --name $lab"
follow 0
kill -KILL "$(tr -d ' \n' <"$labs/$lab/lab.json" | sed -E 's/.*"pid":([0-9]+).*/\1/')"
until_ok 20 eval '! "$ordeal" lab status --name "$lab"'
"$ordeal" lab status --name "$lab" >"$work/out" 2>"$work/err" || true
printed "ordeal lab down --name $lab"
follow 0
[ ! -e "$labs/$lab" ] || fail "the lab is still there"

# --- deploy during a fault ---
freeze() { # not through `site`: $! would be a subshell, and the command would survive its end
    "$cluster" "$root" runner "$ordeal" inject process.freeze -t site/topology.yaml --target pg-02 \
        --with process=walreceiver --for 60s >"$work/inject" 2>&1 &
    until_ok 30 eval 'cat "$work/inject"; grep -q ": active" "$work/inject"'
}
is_thawed() { ! staging on pg-02 sh -c 'cat /proc/[0-9]*/stat' 2>/dev/null | grep -F '(postgres) T'; }
signal_agent() { # SIGNAL: to its processes on pg-02
    staging on pg-02 sh -c 'for exe in /proc/[0-9]*/exe; do
        case $(readlink "$exe") in /opt/ordeal/*) pid=${exe%/exe}; kill "-$0" "${pid#/proc/}" ;; esac
    done; true' "$1"
}

staging_up
# shellcheck disable=SC2119 # no options
init_site
expect 0 site deploy --yes
freeze
expect 4 site deploy --yes --renew
printed 'ordeal recover [^`]+'
expect 0 eval "user ${command#ordeal }"
is_thawed || fail "the fault is still active"
kill $!
wait $! || true

freeze
signal_agent STOP
signal_agent KILL
expect 4 site deploy --yes --renew
printed 'sh /etc/ordeal/.*'
expect 0 staging on pg-02 sh -c "$command"
until_ok 20 is_thawed
