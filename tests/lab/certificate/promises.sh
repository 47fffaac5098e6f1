#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 150 s
# alone: its logins need the CPU
# A stated promise is kept, broken or not tested, and only the user waives it. $KEEP gets the pages.
. tests/support/lab.sh "$1" "t-promises-$$"
. tests/support/certificate.sh

promise() {
    sed -i '/^promise:/,/^[a-z]/{/^promise:/d;/^ /d}' "$topology"
    echo "promise: { durability: quorum, failover: 30s, $1 }" >>"$topology"
}
row() { states "[(one['verdict'], one.get('cause')) for one in c['promises'] if one['name'] == '$1'] == [('$2', ${3-None})]"; }
keep() { [ -z "${KEEP-}" ] || { cp -r "$certificate" "$KEEP/$1" && cp "$work/out" "$KEEP/$1.txt"; }; }

lab_up
profile 'primary-isolated, connect-storm-fixed-rate'
short=(--profile "$work/profile.yaml" --without 'swap,oom=These hosts have no memory limit' --without 'multixact,archive')

echo "a promise whose scenario is left out needs a waiver of its own"
promise 'logins: 20/s, staleness: 5s, recovery: 1m'
certify 2 "${short[@]}" --without connection-storm
grep -q 'can pass only with --without logins' "$work/err" || fail "it did not say so at its start"
says '^INCOMPLETE +not tested: the promise logins'
says 'connect-storm-fixed-rate would'
keep incomplete
SUDO_USER=dba certify 0 "${short[@]}" --without 'connection-storm,logins=A pooler <limits> the logins'
says '^PASS with 6 waivers'
row logins not-tested '"waived"'
row staleness not-tested '"outside-profile"'
for name in durability failover recovery; do row $name kept; done
states 'all(one["by"].startswith("dba@") for one in c["waivers"]) and c["waivers"][-1]["reason"] == "A pooler <limits> the logins"'
grep -q 'verdict warn' "$certificate/certificate.html" || fail "it looks like a plain PASS"
grep -q '^## PASS with 6 waivers' "$certificate/certificate.md" || fail "the Markdown has another headline"
! grep -i 'accepted' "$work/out" "$certificate"/certificate.{html,md} || fail "a gap is called accepted"
[ "$(grep -c -w oom "$work/out")" -eq 1 ] || fail "a gap is not listed once"
keep waivers
verify 0
says '^PASS with 6 waivers'
expect 0 /usr/bin/python3 tests/support/browser.py "$certificate/certificate.html"

echo "the cluster serves one rate, and misses a higher one"
certify 0 "${short[@]}"
row logins kept
promise 'logins: 150/s'
profile connect-storm-fixed-rate
certificate=$work/slow
certify 1 "${short[@]}"
row logins broken
keep fail
