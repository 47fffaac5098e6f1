#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 60 s
# The workload and a storm against a self-signed server, with sslrootcert=system and PGREQUIREAUTH.
. tests/support/url.sh "$1"

new_server 2
as_user point 2
for name in db.test other; do
    expect 0 as_user openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$name" \
        -keyout "$name.key" -out "$name.crt"
done
printf '%s\n' 'ssl = on' "ssl_cert_file = '../db.test.crt'" "ssl_key_file = '../db.test.key'" \
    'log_connections = on' >>data2/postgresql.conf
as_user sh -c 'stop 2 fast; start 2'
cat >storm.yaml <<END
schema: ordeal/scenario-1
title: A storm
baseline: { for: 1s }
method: [{ fault: postgres.connect-storm, target: { role: client }, with: { rate: 50/s }, for: 2s }]
recovery: { settle: 1s }
END

refused() { # PATTERN URL [NAME=VALUE...]
    ! as_user "${@:3}" ordeal watch "$2" --yes --for 1ms >out 2>err || fail "the workload ran: $*"
    says "$1"
    ! as_user "${@:3}" ordeal run storm.yaml --url "$2" --yes >out 2>err || fail "the storm ran: $*"
    says "$1"
    ! grep -F "$password" out err || fail "the password is shown"
    ! grep 'connection authorized: user=app' log2 || fail "a client has logged in"
}
refused 'certificate verify failed' "$url?sslrootcert=system"
refused 'require_auth in PGREQUIREAUTH needs libpq 16|requirement "md5" failed' "$url" PGREQUIREAUTH=md5

cp db.test.crt bundle.crt
chown nobody bundle.crt
export SSL_CERT_FILE=$work/bundle.crt
url_run 0 trusted storm.yaml --url "$url?sslrootcert=system&channel_binding=require"

# The workload verifies each of its own connections: it stays out while the server is not trusted.
url_run 0 distrusted failover --url "$url?sslrootcert=system" --action \
    'failover=stop 2; cp other.crt bundle.crt; : >log2; start 2; sleep 2; cp log2 meanwhile; cp db.test.crt bundle.crt'
grep -q 'could not accept SSL connection' meanwhile || fail "no client has tried"
! grep 'connection authorized: user=app' meanwhile || fail "a client has logged in"

# A CRL counts beside sslrootcert=system. The server needs an issuer, who revokes its certificate.
printf '[ca]\ndefault_ca = ca\ndatabase = index\ndefault_md = sha256\n' >ca.cnf
ca() { expect 0 as_user openssl ca -config ca.cnf -cert other.crt -keyfile other.key "$@"; }
as_user openssl req -x509 -key db.test.key -CA other.crt -CAkey other.key -subj /CN=db.test -out db.test.crt
as_user sh -c 'touch index; cp other.crt bundle.crt; stop 2 fast; : >log2; start 2'
ca -gencrl -crldays 1 -out empty.crl
ca -revoke db.test.crt
ca -gencrl -crldays 1 -out revoked.crl
refused 'certificate verify failed' "$url?sslrootcert=system&sslcrl=revoked.crl" SSL_CERT_DIR="$work"
expect 0 as_user ordeal doctor --url "$url?sslrootcert=system&sslcrl=empty.crl"
