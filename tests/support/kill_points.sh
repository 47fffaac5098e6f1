# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154,SC2046
# For lab tests that kill something at a kill point (lib/base/kill_point.h); sourced in place of lab.sh, with its arguments.
# The test sets $members and the pattern $points, and defines at_point NODE POINT NTH, which is called at each of them.
programs=$(mktemp -d /var/tmp/ordeal-kills.XXXXXX) # its own, for the sockets of the kill points
cp "$1"/variants/kill/ordeal* "$programs"
chmod 755 "$programs"
. tests/support/lab.sh "$programs" "$2"
trap 'status=$?; last_words $status; "$ordeal" lab down --name "$lab" >/dev/null 2>&1; rm -rf "$work" "$programs"; exit $status' EXIT

# A helper process of a fault is no child of the agent, so the agent is found by its node.
kill_agent() { # PID of a job or of a fault's process
    kill -KILL "$1" $(pgrep --ns "$1" --nslist pid -of '[/]ordeald --agent')
}

kill_at() { # VICTIM NODE PID
    case $1 in
    agent) kill_agent "$3" ;;
    node) "$ordeal" lab power cut "$2" --name "$lab" && "$ordeal" lab power on "$2" --name "$lab" ;;
    orchestrator) kill -KILL "$runner" ;;
    esac
}

# Runs the command, and kills the victim when it first reaches the step. A step POINT:2 is the second arrival at that point.
killed_at() { # VICTIM STEP COMMAND...
    local node point pid runner nth
    local -A arrivals=()
    hit=
    coproc holder { exec tests/support/hold_points.py "$programs" "$points" $members; }
    local from=${holder[0]} to=${holder[1]} helper=$!
    read -r _ <&"$from"
    "${@:3}" >"$work/killed.out" 2>&1 &
    runner=$!
    while kill -0 "$runner" 2>/dev/null; do
        read -r -t 0.2 node point pid <&"$from" || continue
        nth=$((++arrivals[$point]))
        at_point "$node" "$point" "$nth"
        if [[ -z $hit && ($2 == "$point" || $2 == "$point:$nth") ]]; then
            hit="$2 on $node"
            kill_at "$1" "$node" "$pid"
        fi
        echo >&"$to"
    done 2>/dev/null # the shell reports the kill
    exec {to}>&-
    wait "$helper"
    code=0
    wait "$runner" 2>/dev/null || code=$?
    [ -n "$hit" ] || { cat "$work/killed.out"; fail "exit code $code without the step $2"; }
}

is_idle() { "$ordeal" recover --if-idle -t "$topology" >"$work/out" 2>&1 || [ $? != 4 ]; }
