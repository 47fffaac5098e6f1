#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# Profiles and the shipped files, from a directory of the user's.
set -uo pipefail
ordeal=$(realpath "$1/ordeal")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work" || exit 1
failed=0

expect() { # CODE TEXT ARGUMENT...
    local code=$1 text=$2 output status
    shift 2
    output=$("$ordeal" "$@" 2>&1)
    status=$?
    if [ "$status" -ne "$code" ] || [[ $output != *"$text"* ]]; then
        echo "ordeal $*: exit $status (expected $code), output lacks \"$text\": $output"
        failed=1
    fi
}

profile() { # NAME SCENARIOS
    printf 'schema: ordeal/profile-1\ntitle: P\nscenarios: [%s]\n' "$2" >"$1.yaml"
}

cat >topology.yaml <<'END'
schema: ordeal/topology-1
name: unused
control: { ca: ca.crt, certificate: control.crt, key: control.key }
database:
  version: 15
  data: /nowhere
  service: { start: [/bin/false], stop: [/bin/false] }
  superuser: { user: admin }
  workload: { user: load }
endpoint: { hosts: [n1] }
nodes:
  - { name: n1, address: 127.0.0.2, roles: [database] }
  - { name: c1, address: 127.0.0.3, roles: [client] }
END
mkdir smoke primary-kill
profile nightly 'primary-kill, baseline'
profile nested smoke
expect 0 'smoke.yaml: valid' validate smoke
expect 0 'nightly.yaml: valid' validate nightly
expect 4 'a profile cannot contain another profile' validate nested
expect 64 '--repeat: abc is not a number' run nightly -t topology.yaml --repeat abc
expect 4 'Did you mean primary-kill?' validate primry-kill
expect 4 'Did you mean smoke?' run smkoe -t topology.yaml
expect 4 'Did you mean smoke?' scenarios smok
expect 4 'scenarios` lists the shipped' plan qqqqqqqq -t topology.yaml

listed() { # PATTERN [PROFILE]: a scenario's two lines, joined
    grep -qE "$1" <<<"$("$ordeal" scenarios "${@:2}" | sed -z 's/\n    */ | /g')" || { echo "not listed: $1" && failed=1; }
}
listed '^smoke +[0-9]+ min +11 scenarios \| Smoke test$'
listed '^primary-crash +[0-9]+ s +agents, power-driver \|' smoke
listed '^archive-and-primary-kill +[0-9]+ s +agents, archive \|' smoke
# The documented CI command is strict, so it may need nothing that `init` leaves out of a topology.
for page in README.md docs/ci.md; do
    recipe=$(sed -nE 's/.*ordeal run ([a-z-]+) .*--strict.*/\1/p' "$OLDPWD/$page" | sort -u)
    listed '^primary-kill ' "$recipe"
    "$ordeal" scenarios "$recipe" | grep ' agents, ' && failed=1
done
listed '^failover +[0-9]+ s +action failover \|'
listed '^multixact-sessions +[0-9]+ s +- \|'
listed '^dcs-member-loss .* agents, dcs \|'
listed '^patroni-kill .* agents, patroni \|'
listed '^consumer-standby-loss .* agents, logical-slots \|'
printf '%s\n' 'schema: ordeal/scenario-1' 'title: Wait' 'baseline: { for: 2m }' 'method: [{ pause: 10m }]' \
    'checks: { durability: {} }' >wait.yaml
listed '^wait +12 min +- \| Wait$' wait
[ "$("$ordeal" scenarios nightly | grep -cE '^(primary-kill|baseline|primary-crash) ')" = 2 ] ||
    { echo "a profile's list is not its own" && failed=1; }
# A word is searched in names, titles and descriptions, unless it names a file.
for word in memory swap oom OOM; do
    listed '^connections-to-crash ' $word
    listed '^memory-ramp-short ' $word
done
listed '^storm-and-primary-kill ' storm
listed '^multixact-sessions ' multixact
"$ordeal" scenarios storm | grep '^store' && failed=1
"$ordeal" scenarios primary-kill | grep '^storm-and-primary-kill ' && failed=1
expect 4 'no shipped scenario has a word that begins with emory' scenarios emory
for missing in ./memory memory.yaml; do
    expect 4 'No such file' scenarios $missing
done
cp wait.yaml storm.yaml
listed '^storm +12 min ' storm
listed '^memory-ramp-short ' demo
listed '^game-day +1[0-9] min +agents \|' game-day
for file in "$OLDPWD"/scenarios/*.yaml; do basename "$file" .yaml; done | sort >shipped
"$ordeal" scenarios -v | grep -oE '^[a-z-]+' | sort | comm -13 - shipped | grep . && failed=1
mkdir 'tools [new]' && cp -r "$ordeal" "$OLDPWD/scenarios" 'tools [new]'
ordeal='tools [new]/ordeal' listed '^smoke +[0-9]+ min'

echo 'not: [a scenario' >baseline.yaml
expect 4 'baseline.yaml:2:1' validate nightly
exit $failed
