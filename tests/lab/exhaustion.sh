#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 240 s
# alone: it swaps, which other labs would take for their own lack of memory
# connections-to-crash on a primary that refuses memory, and on the same one without that limit.
# Both pass, but only the second one crashes and is warned about. overcommit.sh has the real setting.
. tests/support/lab.sh "$1" "t-exhaustion-$$"

# New backends inherit it. As the owner, since root would need CAP_SYS_RESOURCE.
limit_data() { # BYTES
    on n1 setpriv --reuid postgres --regid postgres --clear-groups \
        prlimit --pid "$(on n1 head -n 1 "$pg_data/postmaster.pid")" --data="$1:"
}

run_as() { expect 0 "$ordeal" run connections-to-crash -t "$labs/$lab/topology.yaml" -o "$work/$1"; }

result_has() { # RUN KEY PATTERN
    python3 -c 'import json, re, sys
sys.exit(not re.search(sys.argv[3], json.dumps(json.load(open(sys.argv[1]))[sys.argv[2]])))' \
        "$(find "$work/$1" -name result.json)" "$2" "$3"
}

# shellcheck disable=SC2119
lab_up

limit_data $((24 << 20)) # each session of the scenario wants 25.6 MiB
run_as protected
says '^  result .*refused [0-9]+ allocations? and stayed up'
result_has protected stresses 'stayed up' || fail "result.json lacks the refusal"
! result_has protected weaknesses 'OOM|crash|memory limit' || fail "a warning about a server that stayed up"

limit_data unlimited
run_as unprotected
says '^  result .*allocate extra memory.*the OOM killer ended .* on n1'
says 'OOM killer ended .* memory limit of 768 MiB'
result_has unprotected weaknesses 'OOM killer' || fail "result.json lacks the warning"
! result_has unprotected weaknesses overcommit || fail "overcommit does not govern a cgroup's limit"
