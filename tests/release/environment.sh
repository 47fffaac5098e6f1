#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: unit
# A test inherits nothing that could lead it to the caller's servers, but downloads keep their proxy.
. tests/support/assertions.sh
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

foreign=(AWS_CA_BUNDLE AWS_PROFILE WALG_S3_PREFIX PGHOST PGBACKREST_STANZA PATRONI_SCOPE PATRONICTL_CONFIG_FILE
    ETCDCTL_ENDPOINTS PSQLRC https_proxy HTTP_PROXY)
kept=(POSTGRES_VERSION PGAUDIT SIM_SEED SSL_CERT_FILE PIP_CERT)
as_caller() { env -u TEST_PROXIES -u AWS_EC2_METADATA_DISABLED "${foreign[@]/%/=a b}" "${kept[@]/%/=a b}" "$@"; }

is_clean() { # FILE with the output of env
    local name
    for name in "${foreign[@]}"; do ! grep "^$name=" "$1" || fail "$name is inherited"; done
    for name in "${kept[@]}"; do grep -qx "$name=a b" "$1" || fail "$name is lost"; done
    grep -qx AWS_EC2_METADATA_DISABLED=true "$1" || fail "the metadata service may be asked"
}

cp --parents tests/run tests/support/{environment.sh,end-leftovers} "$work"
install -D -t "$work/build/tests/support/tools" "$1/tests/support/tools/reaper"
mkdir "$work/tests/unit"
printf '#!/bin/bash\n# tier: unit\nunset TEST_PROXIES\nenv >seen\n' | install /dev/stdin "$work/tests/unit/probe.sh"
expect 0 as_caller env -C "$work" tests/run build
is_clean "$work/seen"

expect 0 as_caller bash -c '. tests/support/assertions.sh; env -u TEST_PROXIES'
is_clean "$work/out"

expect 0 as_caller bash -c '. tests/support/assertions.sh
    PGPORT=1 bash -c ". tests/support/assertions.sh; with_proxies printenv PGPORT https_proxy HTTP_PROXY"'
[ "$(<"$work/out")" = $'1\na b\na b' ] || fail "a download got: $(<"$work/out")"
