# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# Prometheus and its exporters for a lab; sourced after lab.sh. The exporters see the files of their
# node, but listen on this host's loopback. The rules are the shipped ones, with shorter times.
for program in prometheus prometheus-node-exporter prometheus-postgres-exporter faketime; do
    command -v $program >/dev/null || skip "$program is not installed: make exporters"
done
trap 'status=$?; stop_prometheus; last_words $status; "$ordeal" lab down --name "$lab" >/dev/null 2>&1
    rm -rf "$work"; exit $status' EXIT

free_port() { python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])'; }

export_metrics() { # NODE PROGRAM OPTION...: prints its address
    local address
    address=127.0.0.1:$(free_port)
    on "$1" env DATA_SOURCE_NAME='host=/run/postgresql user=ordeal_admin dbname=postgres sslmode=disable' \
        setsid -f nsenter --net=/proc/self/fd/0 "${@:2}" "--web.listen-address=$address" \
        </proc/self/ns/net &>"$work/$1-$2.log"
    echo "'$address'"
}

# The nodes report the swapping of this host, and a host with proactive reclaim swaps at any time.
# So the rule HostSwaps is left out unless the caller asks for it.
use_rules() { # SED-SCRIPT, for the shortened rules, [with-swap]
    local omit='/alert: HostSwaps/,/^$/d'
    [ "${2-}" != with-swap ] || omit=
    sed -e "$omit" -e 's/for: 1m/for: 4s/; s/\[2m\]/[15s]/g; s/\[1m\]/[8s]/' docs/alert-rules.yaml | sed "$1" >"$work/rules.yml"
    [ -z "${prometheus-}" ] || { kill -HUP "$prometheus" && sleep 2; }
}

ask() { curl -fsS --noproxy '*' -G "$prometheus_url/api/v1/query" --data-urlencode "query=$1"; }
is_found() { sleep 0.3 && ask "$1" | grep -q '"value"'; }

start_monitoring() { # KEYS of the section prometheus
    local node targets=() port
    for node in n1 n2 n3; do
        targets+=("$(export_metrics $node prometheus-postgres-exporter),"
            "$(export_metrics $node prometheus-node-exporter --collector.disable-defaults --collector.vmstat \
                --collector.filesystem --collector.filesystem.mount-points-exclude='^/($|[^v])'),") # the host's
    done
    use_rules ''
    cat >"$work/prometheus.yml" <<END
global: { scrape_interval: 1s, evaluation_interval: 1s }
rule_files: [rules.yml]
scrape_configs: [{ job_name: lab, static_configs: [{ labels: { cluster: lab }, targets: [${targets[*]}] }] }]
END
    port=$(free_port) prometheus_url=http://127.0.0.1:$port
    prometheus --config.file "$work/prometheus.yml" --storage.tsdb.path "$work/tsdb" \
        --web.listen-address "127.0.0.1:$port" &>"$work/prometheus.log" &
    prometheus=$!
    disown
    until_ok 60 is_found 'count(pg_up == 1) == 3 and count(node_vmstat_pswpin) == 3'
    echo "prometheus: { url: '$prometheus_url', labels: { cluster: lab }, $1 }" >>"$topology"
}

stop_prometheus() {
    [ -z "${prometheus-}" ] || kill -KILL "$prometheus"
    prometheus=
}
