#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# ordeal-s3 against a server that checks every signature and can misbehave, and, where it is installed, against versitygw.
set -euo pipefail
. tests/support/environment.sh
build=$1
work=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; rm -rf "$work"' EXIT

fail() {
    echo "FAIL: $*"
    exit 1
}
read_s3() { # CODE CONFIG [TOOL BELOW]: what it says is in $work/out
    local code=0
    "$build/ordeal-s3" wal "${3:-wal-g}" "$work/$2" "${4:-wal_005}" "$work/names" 000000010000000000000002 >"$work/out" 2>&1 || code=$?
    [ "$code" -eq "$1" ] || fail "exit $code, not $1: $(cat "$work/out")"
}
says() { grep -qF "$1" "$work/out" || fail "not said: $1; but: $(cat "$work/out")"; }
listed() { paste -sd ' ' "$work/names"; }
config() { # PORT SECRET
    printf 'WALG_S3_PREFIX: "s3://wal/the cluster"\nAWS_ENDPOINT: "http://127.0.0.1:%s"\nAWS_REGION: eu-north-1\n' "$1"
    printf 'AWS_ACCESS_KEY_ID: access\nAWS_SECRET_ACCESS_KEY: %s\nAWS_S3_FORCE_PATH_STYLE: "true"\n' "$2"
}
wait_for() { # COMMAND...
    local end=$((SECONDS + 20))
    until "$@" 2>/dev/null; do
        [ "$SECONDS" -lt "$end" ] || fail "not within 20 s: $*"
        sleep 0.05
    done
}

# ---- a repository: a segment before the first one that is wanted, two behind it, a history, a backup's label ----
wal="$work/s3/wal/the cluster/wal_005"
mkdir -p "$wal"
for name in 000000010000000000000001.lz4 000000010000000000000002.lz4 000000020000000000000003.lz4 00000002.history.lz4 \
    000000010000000000000002.00000028.backup.lz4; do
    head -c 70000 /dev/urandom >"$wal/$name"
done
wanted="000000010000000000000002.00000028.backup.lz4 000000010000000000000002.lz4 00000002.history.lz4"
wanted+=" 000000020000000000000003.lz4"

object() { "$build/ordeal-s3" "$1" wal-g "$work/wal-g.yaml" "${@:2}"; }
sign_each_method() {
    object put 'a b+c' "$work/wrong.yaml"
    object duplicate 'a b+c' twin
    object get twin "$work/twin"
    cmp "$work/wrong.yaml" "$work/twin"
    object remove 'a b+c'
    object remove twin
    [ -z "$(object exists twin)" ] || fail "the object was not removed"
}

serve_it() { # PORT
    config "$1" secret >"$work/wal-g.yaml"
    config "$1" wrong >"$work/wrong.yaml"
    read_s3 0 wal-g.yaml
    [ "$(listed)" = "$wanted" ] || fail "listed: $(listed)"
    sign_each_method
    read_s3 1 wrong.yaml
    says 'returned HTTP status 403'
    grep -q wrong$ "$work/out" && fail "a secret was printed"
    return 0
}

tests/doubles/s3 "$work/s3" &
server=$!
wait_for test -s "$work/s3/port"
port=$(cat "$work/s3/port")
serve_it "$port"
{
    printf '[global]\nrepo1-type=s3\nrepo1-s3-bucket=wal\nrepo1-path=/the cluster\nrepo1-s3-endpoint=http://127.0.0.1:%s\n' "$port"
    printf 'repo1-s3-region=eu-north-1\nrepo1-s3-key=access\nrepo1-s3-key-secret=secret\nrepo1-s3-uri-style=path\n'
} >"$work/pgbackrest.conf"
mkdir -p "$wal/../archive/main/15-1/0000000100000000"
cp "$wal/000000010000000000000002.lz4" "$wal/../archive/main/15-1/0000000100000000/000000010000000000000002-0a1b.lz4"
read_s3 0 pgbackrest.conf pgbackrest archive/main
[ "$(listed)" = 15-1/0000000100000000/000000010000000000000002-0a1b.lz4 ] || fail "of pgBackRest: $(listed)"
printf '[main]\npg1-path=/data\n[other]\nrepo1-path=/elsewhere\n' >>"$work/pgbackrest.conf"
read_s3 78 pgbackrest.conf pgbackrest archive/main # another cluster's place is not taken for ours
says 'sets repo1-path per cluster'

# ---- old segments are skipped in both layouts; listing all would take 150 requests ----
at_most() { # REQUESTS
    [ "$(wc -l <"$work/s3/listings")" -le "$1" ] || fail "$(wc -l <"$work/s3/listings") listings"
    : >"$work/s3/listings"
}
mkdir -p "$wal"/../{flat,nested/00000001000000{10..40}}
for part in 00000001000000{10..39}; do
    touch "$wal"/../{flat,nested/"$part"}/"$part"0000000{0..9}
done
last=000000010000004000000000
for name in flat/$last nested/${last::16}/$last; do
    touch "$wal/../$name" "$wal/../${name%%/*}/00000002.history"
    : >"$work/s3/listings"
    object wal "${name%%/*}" "$work/names" $last
    [ "$(listed)" = "${name#*/} 00000002.history" ] || fail "listed: $(listed)"
    at_most 2
done
[ "$(object newest flat history)" = flat/00000002.history ] || fail "not the newest history file"
at_most 2
[ "$(object newest nested segment)" = "$name" ] || fail "not the newest segment"
at_most 34
touch -d 2026-01-02T03:04:05Z "$wal/../$name"
object ends nested >"$work/out"
says "obj 0 2026-01-02T03:04:05.000Z $name"
at_most 34
touch "$wal/../flat/${last%0}"{1..8}
object ends flat >"$work/out"
says "flat/${last%0}8"
at_most 38 # one bisection, however many pages follow

# ---- it misbehaves ----
echo 503 >"$work/s3/fault"
read_s3 1 wal-g.yaml
says 'returned HTTP status 503: Reduce your request rate'
echo cut >"$work/s3/fault"
! object get wal_005/00000002.history.lz4 "$work/cut" 2>/dev/null || fail "half an object was accepted"
echo 'WALG_FILE_PREFIX: /backup' >"$work/files.yaml"
read_s3 78 files.yaml
says 'does not set WALG_S3_PREFIX'
kill "$server"
wait "$server" 2>/dev/null || true
read_s3 1 wal-g.yaml
says "127.0.0.1:$port/"
says 'connect to 127.0.0.1'

PATH=$PATH:/var/cache/ordeal/bin
command -v versitygw >/dev/null || {
    echo "not run: against versitygw: it is not installed"
    exit 0
}
rm -f "$work"/s3/{port,fault,listings}
ROOT_ACCESS_KEY=access ROOT_SECRET_KEY=secret versitygw --region eu-north-1 --port "127.0.0.1:$port" posix "$work/s3" >"$work/log" 2>&1 &
server=$!
wait_for bash -c ": </dev/tcp/127.0.0.1/$port"
serve_it "$port"
