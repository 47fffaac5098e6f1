#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 50 s
# A real Prometheus, with TLS and a password, ends a game day with an alert, and a run with its
# silence. A query that is wrong or fires already is refused before anything is changed.
. tests/support/lab.sh "$1" "t-prometheus-$$"
topology=$labs/$lab/topology.yaml
servers=()
trap 'status=$?; kill -KILL "${servers[@]}" 2>/dev/null || true; last_words $status; "$ordeal" lab down --name "$lab" >/dev/null 2>&1
    rm -rf "$work"; exit $status' EXIT

free_port() { python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])'; }
checkout_errors() { echo "checkout_errors $1" >"$work/next" && mv "$work/next" "$work/app/metrics"; }
is_scraped() {
    curl -fsS --noproxy '*' --cacert "$work/server.crt" -K - "$url/api/v1/query?query=checkout_errors" \
        <<<"user = team:$password" | grep -q '"value"'
}

start_prometheus() {
    local app port
    app=$(free_port) port=$(free_port)
    url=https://127.0.0.1:$port password=not-in-any-log
    mkdir "$work/app"
    checkout_errors 0
    python3 -m http.server --bind 127.0.0.1 --directory "$work/app" "$app" >/dev/null 2>&1 &
    servers+=($!)
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=prometheus \
        -addext subjectAltName=IP:127.0.0.1 -keyout "$work/server.key" -out "$work/server.crt" 2>/dev/null
    (umask 077 && echo "$password" >"$work/password" && echo wrong >"$work/wrong")
    cat >"$work/web.yml" <<'END' # with the bcrypt hash of that password
tls_server_config: { cert_file: server.crt, key_file: server.key }
basic_auth_users: { team: '$2b$04$t93Or/csZoL5ex8BSBGAv.U5Su/FDORhKxbbLm7eEk1tP2Zcd0ZTO' }
END
    cat >"$work/rules.yml" <<END
groups: [{ name: shop, rules: [{ alert: CheckoutFails, expr: checkout_errors > 5 }] }]
END
    cat >"$work/prometheus.yml" <<END
global: { scrape_interval: 1s, evaluation_interval: 1s }
rule_files: [rules.yml]
scrape_configs: [{ job_name: shop, static_configs: [{ targets: ["127.0.0.1:$app"] }] }]
END
    prometheus --config.file "$work/prometheus.yml" --web.config.file "$work/web.yml" \
        --storage.tsdb.path "$work/data" --web.listen-address "127.0.0.1:$port" >"$work/prometheus.log" 2>&1 &
    prometheus=$!
    servers+=($!)
    disown "${servers[@]}"
}

scenario() { # QUERY [KEYS]
    cat tests/lab/gameday/long-fault.yaml - >"$work/scenario.yaml" <<END
stop-conditions:
  - prometheus: { url: "$url/", query: '$1', ${2-$login} }
END
}

refused() { # PATTERN
    rm -rf "$work/refused"
    expect 4 "$ordeal" run "$work/scenario.yaml" -t "$topology" -o "$work/refused"
    says "$1"
    says 'nothing was changed'
}

begin() { # COMMAND: returns during the fault
    "$ordeal" "$1" "$work/scenario.yaml" -t "$topology" -o "$work/$1" <<<go >"$work/$1.out" 2>&1 &
    player=$!
    until_ok 60 grep -q '"fault.injected"' "$work/$1/journal.ndjson"
}

ended() { # COMMAND PATTERN
    expect 3 wait $player
    expect 3 "$ordeal" report "$work/$1"
    says "ABORTED +stop condition: $2"
    grep -q '"event":"fault.undone".*"by":"agent","state":"absent"' "$work/$1/journal.ndjson" ||
        fail "the fault was not undone"
    ! grep -rq "$password" "$work/$1" "$work/$1.out" || fail "the password was written"
}

start_prometheus
lab_up
until_ok 60 is_scraped
login='ca: server.crt, user: team, password-file: password'

scenario 'checkout_errors >'
refused 'bad_data: .*parse error: unexpected end of input'
scenario 'checkout_errors < 5'
refused 'is already firing: checkout_errors\{.*job="shop"\} = 0'
scenario ALERTS 'ca: server.crt, user: team, password-file: wrong'
refused 'access was denied with HTTP status 401'
scenario ALERTS 'user: team, password-file: password'
refused 'SSL certificate problem'

scenario 'ALERTS{alertstate="firing"}'
expect 0 "$ordeal" plan "$work/scenario.yaml" -t "$topology"
says 'stop +when ALERTS\{alertstate="firing"\} fires'
begin gameday
checkout_errors 9
ended gameday 'Prometheus query ALERTS.* fired: ALERTS\{alertname="CheckoutFails"'

scenario 'checkout_erors > 100' "$login, no-answer-for: 4s"
begin run
kill -STOP $prometheus
ended run 'no answer from Prometheus at .* for 4s'
says 'has no series of the metric checkout_erors'
