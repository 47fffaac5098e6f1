#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 110 s
# VictoriaMetrics lists no rules, which refuses no run, and an alert ends there when its series does.
command -v victoria-metrics >/dev/null || { echo "not run: victoria-metrics is missing; run make exporters" && exit 0; }
. tests/support/loopback_cluster.sh "$@"

mkdir site && : >site/metrics
python3 -m http.server --bind 127.0.0.1 --directory site 9100 &>site.log &
echo "scrape_configs: [{ job_name: rules, scrape_interval: 1s, static_configs: [{ targets: ['127.0.0.1:9100'] }] }]" >scrape.yml
victoria-metrics -storageDataPath metrics -httpListenAddr 127.0.0.1:8428 -promscrape.config scrape.yml &>metrics.log &
until_ok 20 curl -fsS --noproxy '*' -o /dev/null http://127.0.0.1:8428/health
echo 'prometheus: { url: "http://127.0.0.1:8428" }' >>topology.yaml

scenario() { # ALERT_WITHIN
    cat >alert.yaml <<END
schema: ordeal/scenario-1
title: An alert
workload: { kind: ledger, clients: 1, rate: 20/s }
baseline: { for: 2s }
method:
  - { fault: postgres.wal, target: client, with: { rate: 1MB/s }, for: 3s, expect: { alert: Busy, alert-within: $1 } }
recovery: { settle: 0s }
checks: { durability: {}, alerts: { ended-within: 1m } }
END
}

scenario 3s
ordeal_gives 2 'lists no alerting rule, and showed no alert at all' run alert.yaml -t topology.yaml -o quiet

scenario 1m
(
    until_ok 60 grep -qsF '"event":"fault.injected"' fired/journal.ndjson
    sleep 2
    echo 'ALERTS{alertname="Busy",alertstate="firing"} 1' >site/metrics
    sleep 10
    : >site/metrics
) &
ordeal_gives 0 'Busy fired after' run alert.yaml -t topology.yaml -o fired
grep -q 'Busy ended' fired/result.json || fail "the alert did not end"
