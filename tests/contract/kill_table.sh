#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# takes: 200 s
# alone: it measures the time from a death to the undo
# Every registered fault, held at moments of its life, and somebody dies there: agent, guardian, both, the
# orchestrator, the network to the agent, the node by a power cut. Each time the node looks as before within the lease
# and a second, seen from outside and by the agent. What is not synced when the power goes is really gone.
#
# usage: tests/contract/kill_table.sh BUILD [PATTERN]   PATTERN: only cells whose "fault, moment, victim" contains it
#        without one: each fault while it is active, and inside its injection and its undo; all of process.freeze
#        TIER=fast: only process.freeze, at those moments
. tests/support/lab.sh "$1/variants/kill" "t-kill-$$"

build=$1
cells=({holding,'inside inject','inside undo'}', '{agent,power} 'holding, both' 'after inject, agent')

run_table() { # PATTERN
    lab_up -t tests/kill/lab.yaml
    write_everywhere n1 n2 n3 n4
    # After each start, a standby streams the current WAL segment again from its beginning. Encrypting a
    # filled one takes an emulated processor several seconds, which would count against the next cells.
    sql n1 'SELECT pg_switch_wal()' >/dev/null
    until_ok 60 all_have n1 3
    "$build/tests/kill/kill_table" "$(realpath "$build/variants/kill")" "$lab" "$1" && return
    # Cells fail in a row when a server has ended; its log says why.
    for node in n1 n2 n3 n4; do
        echo "$node:"
        on "$node" sh -c 'cd /var/lib/postgresql && df -h . && ls */main/pg_replslot && tail -n 10 */log/postgresql.log' || true
    done
    exit 1
}

case_each_fault() { run_table "$(printf '%s|' "${cells[@]}")inside mkfs|process.freeze"; }

# Unlike process.freeze, these are over at once, run on the power node, cut the network, or have workers.
case_other_kinds() { run_table 'process.kill|node.crash|network.partition, holding|postgres.multixact, holding'; }

after_case() { expect 0 "$ordeal" lab down --name "$lab"; } # node.erase leaves nodes without a server

if [[ -n ${2-} || ${TIER-} == fast ]]; then
    run_table "${2:-$(printf 'process.freeze, %s|' "${cells[@]}")process.freeze, holding}"
    exit
fi
run_cases each-fault + other-kinds --
