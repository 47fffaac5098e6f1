# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# For tests of `ordeal certify`; sourced after lab.sh. The certificate is in $certificate.
topology=$labs/$lab/topology.yaml
certificate=$work/certificate

certify() { expect "$1" "$ordeal" certify -t "$topology" -o "$certificate" "${@:2}"; } # CODE OPTION...
verify() { expect "$1" "$ordeal" verify "$certificate" --ca "$labs/$lab/pki/ca.crt" "${@:2}"; }

profile() { # SCENARIOS: writes $work/profile.yaml
    printf 'schema: ordeal/profile-1\ntitle: <b>Test</b>\nscenarios: [%s]\n' "$1" >"$work/profile.yaml"
}

# states EXPRESSION: in Python; c is certificate.json, and s and p are its scenarios and parts by name
states() {
    python3 -c 'import json, sys
c = json.load(open(sys.argv[1]))
s, p = ({one["name"]: one for one in c[key]} for key in ("scenarios", "parts"))
sys.exit(not eval(sys.argv[2]))' "$certificate/certificate.json" "$1" || fail "not true of the certificate: $1"
}
