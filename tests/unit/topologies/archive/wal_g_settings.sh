#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# ordeal-s3 finds the same object as WAL-G, in each format of its configuration. Where WAL-G is installed, it is asked too.
set -euo pipefail
build=$1
work=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; rm -rf "$work"' EXIT
. tests/support/environment.sh

fail() {
    echo "FAIL: $*"
    exit 1
}
finds() { # FILE PLACE; the file's content is on stdin
    cat >"$work/$1"
    "$build/ordeal-s3" get wal-g "$work/$1" object "$work/got" || fail "$1 was not understood"
    [ "$(cat "$work/got")" = "$2" ] || fail "$1 led to $(cat "$work/got"), not to $2"
    [ -n "$walg" ] && [ "$("$walg" --config "$work/$1" st cat object 2>"$work/err")" != "$2" ] || return 0
    [[ $1 == *.hcl || $1 == *.properties ]] && grep -q 'decoder not found' "$work/err" ||
        fail "WAL-G reads $1 differently: $(<"$work/err")"
    echo "not run: against WAL-G: this version has dropped the format ${1#*.}"
}
refuses() { # FILE COMMAND TEXT; the file's content is on stdin
    local code=0
    cat >"$work/$1"
    "$build/ordeal-s3" "$2" wal-g "$work/$1" 1 >"$work/out" 2>&1 || code=$?
    [ $code = 78 ] && grep -qF "$3" "$work/out" || fail "$1: exit $code: $(cat "$work/out")"
    ! grep -q hidden "$work/out" || fail "$1: a secret was printed"
}
access() { # FORMAT of a setting
    # shellcheck disable=SC2059 # the format is the argument
    printf "$1" AWS_ENDPOINT "http://127.0.0.1:$port" AWS_REGION eu-north-1 AWS_ACCESS_KEY_ID access \
        AWS_SECRET_ACCESS_KEY secret AWS_S3_FORCE_PATH_STYLE true
}
yaml() { access '%s: %s\n' && printf '%s\n' "$@"; }

walg=$(command -v wal-g) || echo "not run: against WAL-G: it is not installed"
for place in a a/b other; do
    mkdir -p "$work/s3/wal/$place"
    echo $place >"$work/s3/wal/$place/object"
done
tests/doubles/s3 "$work/s3" &
server=$!
until [ -s "$work/s3/port" ]; do
    kill -0 $server
    sleep 0.05
done
port=$(cat "$work/s3/port")

yaml 'WALG_S3_PREFIX: s3://wal/a # production' | finds comment.yaml a
yaml 'WALG_S3_PREFIX: s3://wal/a/' 'WALG_STORAGE_PREFIX: b' | finds prefix.yml a/b
yaml 'WALG_S3_PREFIX: s3://wal/a' 'WALG_FAILOVER_STORAGES:' '  second:' '    WALG_S3_PREFIX: s3://wal/other' | finds nested.yaml a
yaml 'WALE_S3_PREFIX: s3://wal/a' | sed 's/ACCESS_KEY_ID/ACCESS_KEY/; s/SECRET_ACCESS_KEY/SECRET_KEY/' | finds wal-e.yaml a
yaml 'WALG_S3_PREFIX: s3://wal/a' 'WALE_S3_PREFIX: s3://wal/other' | finds both.yaml a
yaml 'WALG_S3_PREFIX: s3://wal/a' | tr '[:upper:]' '[:lower:]' | sed 's/true/True/; s/$/\r/' | finds lower.yaml a
yaml 'x: &x { WALG_S3_PREFIX: "s3://wal/a" }' '<<: *x' | finds merge.yaml a
yaml 'WALG_S3_PREFIX: s3://wal/other' | WALG_S3_PREFIX=s3://wal/a WALG_STORAGE_PREFIX=b finds environment.yaml a/b
echo "{$(access '"%s":"%s",' | sed 's/"true"/true/')"'"WALG_S3_PREFIX":"s3:\/\/wal\/a","WALG_FAILOVER_STORAGES":{"x":{"WALG_S3_PREFIX":"s3://wal/other"}}}' |
    finds line.json a
# shellcheck disable=SC2016 # the file has a variable
{ access "export %s='%s'\n" && echo 'WALG_S3_PREFIX=s3://wal/${PLACE} # ours'; } | PLACE=a finds shell.env a
{ access '%s = "%s"\n' && printf 'WALG_S3_PREFIX = "s3://wal/a" # ours\n[WALG_FAILOVER_STORAGES.x]\nWALG_S3_PREFIX = "s3://wal/other"\n'; } |
    finds table.toml a
{ access '%s = "%s"\n' && printf 'WALG_S3_PREFIX = "s3://wal/a"\nx {\n  WALG_S3_PREFIX = "s3://wal/other"\n}\n'; } | finds block.hcl a
{ access '%s=%s\n' && echo 'WALG_S3_PREFIX=s3://wal/a'; } | finds java.properties a

yaml 'WALG_FAILOVER_STORAGES: { x: { WALG_S3_PREFIX: "s3://wal/a" } }' | refuses only-nested.yaml exists 'does not set WALG_S3_PREFIX'
yaml 'WALG_S3_PREFIX: s3://wal/a' 'WALG_S3_SSE_C: hidden' | refuses sse-c.yaml reach 'customer-provided key'
yaml 'WALG_S3_PREFIX: s3://wal/a' | sed '/ENDPOINT/s/$/ NAME=hidden/' | refuses words.yaml reach 'not a valid host name'
yaml 'WALG_S3_PREFIX: s3://wal/a' 'AWS_SESSION_TOKEN: hidden' | refuses token.yaml exists AWS_SESSION_TOKEN
echo '{"AWS_SECRET_ACCESS_KEY": hidden}' | refuses broken.json exists 'error in line 1'
printf 'a: 1\nAWS_SECRET_ACCESS_KEY: hidden: x\n' | refuses broken.yaml exists 'error in line 2'
echo '&x { <<: [*x, *x] }' | refuses cycle.yaml exists 'does not set WALG_S3_PREFIX'
