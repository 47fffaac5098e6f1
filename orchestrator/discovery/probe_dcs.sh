# SPDX-License-Identifier: MIT
# shellcheck shell=sh
# usage: probe_dcs.sh KIND URL CA CERTIFICATE KEY
# Prints the servers behind the address at which a manager reaches Consul or etcd, or nothing if
# they cannot be found. The three files may be empty texts. Run by probe.c, which defines `record`.
kind=$1 url=$2 ca=$3 certificate=$4 key=$5

# Patroni's hosts have Python, but not always curl. An agent's certificate rarely names loopback.
ask() { # PATH [BODY]
    python3 -I -c '
import ssl, sys, urllib.request as web
url, body, ca, certificate, key = sys.argv[1:]
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
tls.check_hostname = False
tls.load_verify_locations(ca) if ca else tls.load_default_certs()
if certificate:
    tls.load_cert_chain(certificate, key or None, "")
opener = web.build_opener(web.ProxyHandler({}), web.HTTPSHandler(context=tls))
print(opener.open(url, body.encode() or None, 3).read(65536).decode())
' "$url$1" "${2-}" "$ca" "$certificate" "$key"
}

# A gRPC proxy does not list its servers, and a cluster with authentication may refuse to.
proxy_endpoints() {
    grep -lx etcd /proc/[0-9]*/comm | while read -r file; do
        tr '\0' ' ' <"${file%comm}cmdline" | grep -oE -- '--endpoints[= ][^ ]+' || true
    done
}

servers() {
    case $kind in
    consul) ask /v1/status/peers ;;
    etcd*)
        { ask /v3/cluster/member/list '{}' || ask /v2/members; } | grep -oE '"peerURLs": *\["[^"]+' ||
            proxy_endpoints
        ;;
    esac
}

servers 2>/dev/null | grep -oE '(\[[0-9a-fA-F:]+\]|[[:alnum:]][[:alnum:]._-]*):[0-9]+' |
    while read -r server; do record dcs-server "$server"; done
