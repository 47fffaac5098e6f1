#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# `ordeal run --dry-run` gives the refusals and exit codes of a real run, and changes nothing.
. tests/support/url.sh "$1"

new_server 2
as_user point 2
admin 2 'ALTER SYSTEM SET autovacuum = off' 'SELECT pg_reload_conf()' >/dev/null
next_xid() { admin 2 'SELECT txid_snapshot_xmax(txid_current_snapshot())'; }

# It gets no --yes, which a real run needs without a terminal.
dry_run() { # CODE ARGUMENT...
    local before
    before=$(next_xid)
    expect "$1" as_user ordeal run --dry-run --url "$url" "${@:2}" </dev/null
    [ "$(next_xid)" = "$before" ] || fail "the dry run has written to the database"
    [[ ! -e runs && ! -e results && ! -e acted && -z $(ls -A tmp) ]] || fail "the dry run has left files"
}

profile() { # SCENARIOS OPTIONAL
    printf 'schema: ordeal/profile-1\ntitle: P\nscenarios: [%s]\noptional: [%s]\n' "$@" >profile.yaml
}

outcomes_are() { # EXIT-CODE OUTCOME...: in the JSON that was printed
    python3 -c 'import json, sys
r = json.load(open("out"))
sys.exit([r["schema"], str(r["exit_code"])] + [s["outcome"] for s in r["scenarios"]] != sys.argv[1:])' \
        ordeal/dry-run-1 "$@" || fail "not $*: $(cat out)"
}

dry_run 0 failover --action 'failover=touch acted' --repeat 3 -o results
[ "$(cat out)" = 'ready    failover' ] || fail "not one line: $(cat out)"
dry_run 4 connect-latency -o bin
says 'the run directory bin is not empty'

refused_alike() { # ARGUMENT...
    url_run 4 real --url "$url" "$@"
    dry_run 4 "$@" --json
    outcomes_are 4 refused
    python3 -c 'import json, sys
real, dry = json.load(open("real/result.json"))["reason"], json.load(open("out"))["scenarios"][0]["reason"]
sys.exit(None if real and dry.startswith(real) else f"FAIL: the run says {real}, and the dry run {dry}")'
    rm -r real
}
refused_alike failover
refused_alike connect-latency --max-connections 1
refused_alike connect-latency --set jit=off

profile 'failover, connect-latency' failover
dry_run 0 profile.yaml
says '^skipped  failover: .*action'
says '^ready    connect-latency$'
dry_run 2 profile.yaml --strict --json
outcomes_are 2 skipped ready
profile failover failover
dry_run 2 profile.yaml
profile 'failover, connect-latency' ''
dry_run 4 profile.yaml --json
outcomes_are 4 refused ready

admin 2 'REVOKE CREATE ON DATABASE app FROM app'
profile 'connect-latency, baseline' ''
dry_run 4 profile.yaml --json
outcomes_are 4 refused untried
admin 2 'GRANT CREATE ON DATABASE app TO app' "COMMENT ON DATABASE app IS 'ordeal: production'"
dry_run 4 connect-latency
says 'is marked as production'
dry_run 0 connect-latency --production
