#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 20 s
# Through a connection string, the text of actions, undos and the server arrives without its secrets.
# A daemon that an action leaves behind neither delays the step nor loses its stdout.
. tests/support/url.sh "$1"

password=sesame/url
url=postgres://app:sesame%2Furl@db.test/app
new_server 2
as_user point 2
printf '%s\n' 'schema: ordeal/scenario-1' 'title: Secrets' 'baseline: { for: 1s }' 'checks: { durability: {} }' \
    'recovery: { settle: 0s }' 'method: [{ name: a, action: talk }]' >s.yaml
printf '%s\n' 'other:*:*:*:sesame\:passfile' >passfile
cat >talk.sh <<'END'
echo "url sesame/url sesame%2Furl"
echo "variables $PGPASSWORD $AWS_SECRET_ACCESS_KEY" >/dev/stderr
echo "passfile sesame:passfile"
echo "argument $2"
printf 'split sesa'; sleep 0.2; echo me/url
(set -x; : -H 'Authorization: Bearer sesame-header')
(until [ -e go ]; do sleep 0.1; done; seq 100000; echo "daemon $PGPASSWORD") &
END
chmod a+r talk.sh passfile
given=(PGPASSWORD=sesame-pg AWS_SECRET_ACCESS_KEY=sesame-aws UNDO_TOKEN=sesame-undo "PGPASSFILE=$work/passfile")
has_none() { ! grep -ra sesame out err .local "$@" || fail "a secret was written"; }
no_filter() { ! pgrep -x -r R,S ordeal-output; }
# shellcheck disable=SC2016 # for the action's shell
undo='talk=printf "undo $UNDO_TOKEN \033[31m" >&2'

expect 5 as_user "${given[@]}" ordeal run s.yaml --url "$url" --yes -o run --watch-for 0s \
    --action 'talk=sh talk.sh --token sesame-argument' --undo "$undo; false"
has_none run
says 'undo .redacted.'
touch go
until_ok 20 grep -q daemon run/actions/a.log
until_ok 10 no_filter
for source in url variables passfile argument split Authorization: undo daemon; do
    grep -qF "$source [redacted]" run/actions/a.log || fail "this did not arrive: $source"
done
expect 0 as_user "${given[@]}" ordeal recover run --undo "$undo"
says 'undo .redacted.'
has_none run
! grep $'\e' out err run/actions/a.log || fail "a control character was written"

echo "$password" >vault
expect 0 as_user ordeal run s.yaml --url postgres://app@db.test/app --yes -o fetched --watch-for 0s \
    --password-command 'cat vault' --action 'talk=cat vault'
has_none fetched
grep -qF '[redacted]' fetched/actions/a.log || fail "the password command's output did not arrive"

admin 2 "CREATE FUNCTION refuse() RETURNS event_trigger LANGUAGE plpgsql
    AS 'BEGIN RAISE ''server $password api_key=sesame-server''; END'" \
    'CREATE EVENT TRIGGER refuse ON ddl_command_start EXECUTE FUNCTION refuse()'
! as_user ordeal run s.yaml --url "$url" --yes -o refused --action talk=true >out 2>err || fail "the run passed"
has_none refused
grep -qF 'server [redacted] api_key=[redacted]' refused/journal.ndjson || fail "the server's error did not arrive"
