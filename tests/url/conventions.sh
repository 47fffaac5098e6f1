#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 135 s
# The ways in which libpq finds a server and logs in, and tokens that expire.
. tests/support/url.sh "$1"

works() { # URL [NAME=VALUE...]
    expect 0 as_user "${@:2}" ordeal watch "$1" --yes --for 1ms
    says 'outage +none'
}
new_server 2
as_user point 2

works postgresql:// PGHOST=db.test PGUSER=app PGPASSWORD=$password
works "host=$work/socket2 user=app"
works "postgres://app:$password@127.0.0.9:1,nowhere.test,db.test/app?target_session_attrs=read-write"
as_user sh -c "umask 077; printf '[staging]\nhost=db.test\nuser=app\n' >.pg_service.conf
    echo 'db.test:5432:app:app:$password' >.pgpass"
works service=staging
rm .pgpass
expect 4 as_user ordeal doctor --url postgres://app:wrong@db.test/app
says 'password authentication failed'

# A server that is 150 ms away is not a slow one.
python3 -c 'import asyncio
async def copy(reader, writer):
    while data := await reader.read(65536):
        asyncio.get_running_loop().call_later(0.075, writer.write, data)
    await asyncio.sleep(0.1)
async def serve(reader, writer):
    ends = [writer]
    try:
        far_reader, far_writer = await asyncio.open_connection("127.0.0.2", 5432)
        ends.append(far_writer)
        await next(asyncio.as_completed([copy(reader, far_writer), copy(far_reader, writer)]))
    finally:
        for end in ends:
            end.close()
async def main():
    await (await asyncio.start_server(serve, "127.0.0.7", 5432)).serve_forever()
asyncio.run(main())' 2>/dev/null &
until_ok 10 pg_isready -qh 127.0.0.7
url_run 0 distant failover --url "${url/db.test/127.0.0.7}" --action 'failover=stop 2; sleep 2; start 2'
says 'outage +writes unavailable'
holds "len(r['outages']) == 1"
holds "f['outage_ms'] > 2000 and not any('is slow' in warning for warning in r['weaknesses'])"

# The token is longer than any password, and the server accepts the old one for no time at all.
cat >bin/rotate <<'END'
#!/bin/sh -e
head -c 1500 /dev/urandom | base64 -w 0 >token.new
admin 2 "ALTER ROLE app PASSWORD '$(cat token.new)'"
mv token.new token
END
chmod a+rx bin/rotate
as_user rotate
url_run 0 token-run failover --url service=staging --password-command 'cat token' --max-outage 5s \
    --action 'failover=rotate; stop 2; start 2'
! grep -rF "$(head -c 40 token)" "$run" out err || fail "the token is shown"
expect 4 as_user ordeal doctor --url service=staging --password-command 'echo not logged in >&2; false'
says 'the password command failed.*not logged in'
admin 2 "ALTER ROLE app PASSWORD '$password'"

for name in db.test app; do
    expect 0 as_user openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$name" \
        -keyout "$name.key" -out "$name.crt"
done
printf 'local all all trust\nhostssl all all all cert\n' >data2/pg_hba.conf
printf '%s\n' 'ssl = on' "ssl_cert_file = '../db.test.crt'" "ssl_key_file = '../db.test.key'" \
    "ssl_ca_file = '../app.crt'" >>data2/postgresql.conf
as_user sh -c 'stop 2 fast; start 2'
tls='user=app sslrootcert=db.test.crt sslcert=app.crt sslkey=app.key'
works "host=db.test $tls sslmode=verify-full"
works "host=127.0.0.2 $tls" PGSSLMODE=verify-ca
as_user point 9
works "host=db.test hostaddr=127.0.0.2 $tls sslmode=verify-full"

# Like the proxies of some services, this one needs the name in the TLS handshake (SNI).
python3 -c 'import select, socket, socketserver
class Route(socketserver.BaseRequestHandler):
    def handle(self):
        near, far = self.request, socket.create_connection(("127.0.0.2", 5432))
        far.sendall(near.recv(8))
        near.sendall(far.recv(1))
        if b"db.test" not in near.recv(4096, socket.MSG_PEEK):
            open("unnamed", "w").close()
        while data := (ready := select.select([near, far], [], [])[0][0]).recv(65536):
            (far if ready is near else near).sendall(data)
socketserver.ThreadingTCPServer(("127.0.0.9", 5432), Route).serve_forever()' 2>/dev/null &
until_ok 10 pg_isready -qd 'host=db.test sslmode=require'
works "host=db.test $tls sslmode=require"
[ ! -e unnamed ] || fail "a connection had no server name"
expect 0 as_user ordeal doctor --url "host=db.test $tls sslsni=0"
[ -e unnamed ] || fail "sslsni=0 was ignored"

expect 4 as_user ordeal doctor --url "host=127.0.0.2 $tls sslmode=verify-full"
says 'does not match host name'
expect 4 as_user ordeal doctor --url "host=127.0.0.2 $tls sslmode=disable"
expect 0 as_user ordeal doctor --url "host=127.0.0.2 $tls"
says '^Steps that work: .*postgres.connect'
