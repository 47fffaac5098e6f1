#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 40 s
# Secrets in settings reach neither the run directory nor a file that others can read, and yet a changed one is a leftover.
# So are a file and a setting on a node that has rebooted since.
. tests/support/lab.sh "$1" "t-secrets-$$"

cat >"$work/s.yaml" <<'END'
schema: ordeal/scenario-1
title: A reboot among planted leftovers
workload: { clients: 2, rate: 50/s }
probes: { interval: 100ms, direct-interval: 250ms, connections: 2 } # no outage is judged, and other tests have the machine, too
baseline: { for: 1s }
method:
  - { name: plant, pause: 10s }
  - { name: reboot, fault: node.reboot, target: n3 }
recovery: { timeout: 90s, settle: 0s }
checks: { durability: {} }
END

plant() { # SECRET
    sql n1 "SET log_statement = 'all'; ALTER ROLE ordeal_load SET pgrst.jwt_secret = '$1'"
    sql n1 "ALTER DATABASE ordeal SET app.settings.dsn = '$1'"
    on n1 sh -c 'echo "app.license = $1" >>"$2"' - "$1" "$(sql n1 'SHOW config_file')"
    sql n1 "SELECT pg_reload_conf()" >/dev/null
}

# shellcheck disable=SC2119
lab_up
plant sesame1
"$ordeal" run "$work/s.yaml" -t "$labs/$lab/topology.yaml" -o "$work/run" >"$work/printed" 2>&1 &
pid=$!
until_ok 40 grep -qs '"phase":"method"' "$work/run/journal.ndjson"
plant sesame2
sql n3 "ALTER SYSTEM SET work_mem = '5MB'"
on n3 sh -c "touch /var/lib/postgresql/$pg_version/ordeal-left.fill; sync -f /var/lib/postgresql/$pg_version"
code=0
wait "$pid" || code=$?
[ "$code" -eq 5 ] || { cat "$work/printed"; fail "exit $code, not 5"; }

report_of "$work/run" >"$work/out"
says 'n1: pgrst.jwt_secret of ROLE ordeal_load: changed from digest'
says 'n1: app.settings.dsn of DATABASE .*changed from digest'
says 'n1: setting app.license in '
says 'n3: setting work_mem in '
says 'n3: file .*ordeal-left.fill'
[ "$(grep -cE '^  leftover ' "$work/out")" -eq 5 ] || { cat "$work/out"; fail "other leftovers are reported"; }
grep -q 'app.license.*redacted' "$work/run/logs/n1-postgresql.log" || fail "the log does not show the changed setting"
! grep -rl sesame "$work/run" "$work/printed" "$work/out" || fail "a secret was written to these files"
kept=/var/lib/ordeal/agent/before.json
[ "$(on n1 stat -c %a "$kept")" = 600 ] || fail "others can read $kept"
! on n1 grep -q sesame "$kept" || fail "a secret is in $kept"
