#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 40 s
# With agents, the text of each source reaches the run directory, and the secret in it does not.
. tests/support/lab.sh "$1" "t-planted-$$"
. tests/support/archive.sh
sed "s#TOOL#pgbackrest#; s#PROGRAM#$(command -v pgbackrest)#" "$work/lab.yaml" >"$work/now.yaml"
lab_up -t "$work/now.yaml"
topology=$labs/$lab/topology.yaml
config=$(grep -o '/[^ "]*/pgbackrest\.conf' "$topology")
admin=$(cat "$labs/$lab/secrets/admin.pass") workload=$(cat "$labs/$lab/secrets/load.pass")

has_none() { # RUN
    ! grep -raF -e sesame -e "$admin" -e "$workload" "$work/$1" "$work/out" "$work/err" || fail "a secret was written"
}
arrived() { grep -q "$2" "$work/$1" || fail "$1 lacks: $2"; } # FILE PATTERN

# shellcheck disable=SC2016 # for the load's shell
load='[/bin/sh, -c, "echo load $2; cat $PGPASSFILE; while echo ordeal: transactions=1; do sleep 0.2; done", sh, --token, sesame-load]'
on c1 sh -c 'cat >>/var/lib/ordeal/agent/policy.yaml' <<<"load-commands: [$load]"
on n1 sed -i '/^\[global\]/a repo1-s3-key-secret=sesame-archiver' "$config"
cat >"$work/talk.yaml" <<END
schema: ordeal/scenario-1
title: Secrets
workload: { clients: 2, rate: 50/s }
loads: [{ name: app, command: $load }]
baseline: { for: 1s }
method: [{ name: a, action: talk }]
recovery: { settle: 0s }
checks: { durability: {} }
END
# The log filter keeps a line of the form "program: text" even after an omitted one.
cat >"$work/talk" <<END
echo "action \$ACTION_TOKEN"
"$ordeal" lab exec --name $lab n1 -- psql -X -U ordeal_admin -d postgres \
    -c "COPY (SELECT WHERE false) TO PROGRAM 'echo wal-g: $admin sesame-archiver radiussecrets=sesame-server >&2'"
END
# shellcheck disable=SC2016 # for the action's shell
ACTION_TOKEN=sesame-action UNDO_KEY=sesame-undo expect 0 "$ordeal" run "$work/talk.yaml" -t "$topology" \
    -o "$work/run" --watch-for 0s --action "talk=sh $work/talk" --undo 'talk=echo undo $UNDO_KEY'
has_none run
arrived run/actions/a.log 'action .redacted.'
arrived run/actions/a.log 'undo .redacted.'
arrived run/logs/c1-load-app.log 'load .redacted.'
arrived run/logs/c1-load-app.log 'ordeal_load:.redacted.'
arrived run/journal.ndjson '"--token",".redacted."'
arrived run/logs/n1-postgresql.log 'wal-g: .redacted. .redacted. radiussecrets=.redacted.'
for report in summary.txt report.html result.json junit.xml; do arrived "run/$report" durability; done

sed -i 's/^method:.*/method: []/' "$work/talk.yaml"
expect 0 "$ordeal" run "$work/talk.yaml" -t "$topology" -o "$work/load"
expect 4 "$ordeal" replay "$work/load" -t "$topology" -o "$work/replay"
says 'load app was recorded without its secret'

on n1 sh -c "echo pg1-database=sesame-archiver >>$config"
scenario 'pause: 1s'
! "$ordeal" run "$work/scenario.yaml" -t "$topology" -o "$work/failing" >"$work/out" 2>"$work/err" ||
    fail "a run without a backup passed"
has_none failing
arrived failing/logs/n1-programs.log 'database ".redacted." does not exist'
