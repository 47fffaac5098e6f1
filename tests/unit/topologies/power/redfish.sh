#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# ordeal-redfish against a management controller of the test's own: every word, the words again, and what must not work.
set -euo pipefail
build=$1
work=$(mktemp -d)
controller=
trap 'kill $controller 2>/dev/null; rm -rf "$work"' EXIT

fail() {
    echo "FAIL: $*"
    exit 1
}
power() { # CODE WORD [NODE [FILE]]: what it says is in $work/out
    local code=0
    "$build/ordeal-redfish" "$2" "${3:-n1}" "${4:-$work/redfish.yaml}" >"$work/out" 2>&1 || code=$?
    [ "$code" -eq "$1" ] || fail "exit $code, not $1, of $2: $(cat "$work/out")"
}
says() { grep -qF "$1" "$work/out" || fail "not said: $1; but: $(cat "$work/out")"; }
asked() { [ "$(paste -sd ' ' "$work/bmc/resets" 2>/dev/null)" = "$1" ] || fail "asked of the controller: $(paste -sd ' ' "$work/bmc/resets"), not $1"; }

"$build/tests/support/tools/fake_bmc" "$work/bmc" &
controller=$!
end=$((SECONDS + 20))
until [ -s "$work/bmc/port" ]; do
    [ "$SECONDS" -lt "$end" ] || fail "the controller does not listen"
    sleep 0.05
done
port=$(cat "$work/bmc/port")
(umask 077 && echo secret >"$work/pass" && echo wrong >"$work/wrong")
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=others -keyout "$work/others.key" -out "$work/others.crt" 2>/dev/null
entry() { # NAME PASSWORD-FILE SYSTEM [CA]
    echo "  - { name: $1, system: \"$3\", user: admin, password-file: $2${4:+, ca: $4} }"
}
system=https://127.0.0.1:$port/redfish/v1/Systems/1
{
    printf 'schema: ordeal/redfish-1\nnodes:\n'
    entry n1 "$work/pass" "$system" "$work/bmc/ca.crt"
    entry n2 "$work/wrong" "$system" "$work/bmc/ca.crt"
    entry n3 "$work/pass" "$system" "$work/others.crt"
    entry n4 "$work/pass" "$system" # signed by nobody whom this host knows
    entry n5 "$work/pass" "${system/127.0.0.1/localhost}" "$work/bmc/ca.crt" # not the name in the certificate
    entry n6 "$work/pass" "${system%1}9" "$work/bmc/ca.crt"
    entry n7 "$work/pass" "${system/127.0.0.1/localhost}" "$work/own.crt" # any name will do
} >"$work/redfish.yaml"
openssl x509 -in "$work/bmc/bmc.crt" -out "$work/own.crt"

power 0 on # it is on: nothing to ask for
asked ""
power 0 cut
power 0 off # again: fine
asked ForceOff
power 0 on
asked "ForceOff On"

power 64 maybe
says 'use off, cut or on'
power 1 off n2
says '401: who are you'
grep -q wrong "$work/out" && fail "a password was printed"
for node in n3 n4 n5; do
    power 1 off $node
    says 'SSL'
done
power 1 off n6
says '404'
power 1 off n9
says 'no node n9'
sed 's/https/http/' "$work/redfish.yaml" >"$work/plain.yaml"
power 1 off n1 "$work/plain.yaml"
says 'must begin with https://'
asked "ForceOff On"

# A controller that is busy or silent for a while. The first request is a look, the second the reset.
: >"$work/bmc/resets"
echo ok drop 503 null >"$work/bmc/script"
power 0 off n7
says 'HTTP status 503; trying again'
asked ForceOff # not again after the lost answer

# One that has only ForceOn, whether it says so or not.
echo '"ForceOff", "ForceOn"' >"$work/bmc/types"
echo ok 503 >"$work/bmc/script"
power 0 on
asked "ForceOff ForceOn"
echo '"On"' >"$work/bmc/types"
power 1 off
says '400: unknown ResetType'
echo '"ForceOff", "ForceOn"' >"$work/bmc/listed"
: >"$work/bmc/types"
power 0 off
power 0 on
asked "ForceOff ForceOn ForceOff ForceOn"
