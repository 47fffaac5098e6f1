#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# ordeal-http against a server on loopback that redirects, hangs and answers without end.
# test_fault_patroni.c covers TLS and a real Patroni.
set -euo pipefail
build=$1
work=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null; rm -rf "$work"' EXIT

mkfifo "$work/port"
python3 - >"$work/port" 2>/dev/null <<'END' &
import http.server
import threading


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/hang":
            threading.Event().wait()
        self.send_response(302 if self.path == "/moved" else 200)
        self.send_header("Location", "/")
        self.end_headers()
        while self.path == "/endless":
            self.wfile.write(b"x" * 65536)
        self.wfile.write(self.headers.get("Authorization", "anonymous").encode())


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
print(server.server_port, flush=True)
server.serve_forever()
END
server=$!
read -r port <"$work/port"

expect() { # EXIT_CODE TEXT PATH [MORE_MEMBERS]
    local code=0
    printf '{"method": "GET", "address": "127.0.0.1", "port": %s, "timeout_ms": 5000, "path": "%s" %s}' \
        "$port" "$3" "${4:-}" | "$build/ordeal-http" >"$work/out" || code=$?
    if [ "$code" -ne "$1" ] || ! grep -qF "$2" "$work/out"; then
        echo "FAIL: $3 ${4:-}: expected exit $1 and $2, got exit $code: $(head -c 300 "$work/out")"
        exit 1
    fi
}

http_proxy=http://127.0.0.2:$port expect 0 anonymous /
expect 0 '{"status":302}' /moved
expect 1 'longer than' /endless
expect 1 '"code":"timeout"' /hang ', "timeout_ms": 200'
expect 1 '"failure":"connect"' / ', "address": "127.0.0.2"'
expect 1 'not a host name' / ', "name": "user@127.0.0.1"'
expect 1 'not a plain absolute path' '/a?b'
expect 1 'not JSON' / ', nonsense'

echo secret >"$work/password"
login=", \"user\": \"api\", \"password_file\": \"$work/password\""
chmod 644 "$work/password"
expect 1 'is readable by users other than its owner' / "$login"
chmod 600 "$work/password"
expect 0 "Basic $(printf api:secret | base64)" / "$login"
expect 0 'Bearer secret' / ", \"token_file\": \"$work/password\""
expect 1 'either url, or address' / ', "url": "http://127.0.0.1/"'
