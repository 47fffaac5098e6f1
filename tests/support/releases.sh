# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154,SC2034
# For tests against earlier releases, which are built from the history; sourced after lab.sh.
releases=(a5febb8 6f6187e4 1db0f6c6 c409a125 85985b58 66b9e31f d7835ebb 0cf68f15)
# shellcheck disable=SC2034 # for the tests
releases_from_1_0=("${releases[@]:2}")
release_cache=${RELEASE_CACHE:-/var/cache/ordeal/releases}

# Sets $release_tree, which tests share and must not change, and $released, its orchestrator.
build_release() { # COMMIT
    git cat-file -e "$1" 2>/dev/null || skip "this clone does not have the commit $1"
    expect 0 tests/support/prebuild "${ordeal%/*}" "$1"
    release_tree=$release_cache/$1
    released=$release_tree/build/ordeal
}

# A lab of that release, whose nodes run the programs in $lab_programs. Needs build_release.
released_lab_up() { # LAB'S FILE
    lab_programs=$work/programs
    install -d -m 755 "$lab_programs"
    install "$released"{,d,-*} "$lab_programs"
    ordeal=$lab_programs/ordeal lab_up -t "$1"
}

# As an administrator who set them up by hand: each node's init starts today's guardian. PostgreSQL keeps running.
upgrade_lab_agents() {
    local node
    install "$ordeal"{,d,-*} "$lab_programs"
    for node in $(grep -oP '^  - \{ name: \K\w+' "$labs/$lab/topology.yaml"); do
        on "$node" pkill -KILL -of "ordeal-guardian .*--node $node"
    done
    until_ok 30 has_current_agents
}

has_current_agents() { "$ordeal" status -t "$labs/$lab/topology.yaml" >"$work/status" && ! grep -E 'not answer|has release' "$work/status"; }

# Today's evaluation of a run that passed has the recorded commits, and the recorded verdict of each
# check that counts.
evaluates_as_recorded() { # RUN CHECK...: these must be among them
    cp "$1/result.json" "$work/recorded.json"
    expect 0 "$ordeal" report "$1" --json
    python3 - "$work/recorded.json" "$work/out" "${@:2}" <<'PYTHON' || fail "$1 has another result today"
import json, sys
then, now = (json.load(open(path)) for path in sys.argv[1:3])
old, new = ({c["name"]: c["verdict"] for c in r["checks"] if c["counts"]} for r in (then, now))
assert old == new and all(new[name] == "pass" for name in sys.argv[3:]), (old, new)
assert then.keys() <= now.keys(), then.keys() - now.keys()
assert now["defects"] == [], now["defects"]
assert then["ledger"]["acked"] == now["ledger"]["acked"] > 0
assert then["failover"]["happened"] == now["failover"]["happened"]
PYTHON
}
