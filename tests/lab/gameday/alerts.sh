#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 500 s
# alone: the nodes share this host's swap, and so does every other test
# limit: 2400 s
# The shipped alerting rules in a real Prometheus with real exporters, and what Ordeal records of them.
#
# usage: tests/lab/gameday/alerts.sh BUILD [CASE...]
# environment: MANAGER (default: manual)
. tests/support/lab.sh "$1" "t-alerts-$$"
. tests/support/drives.sh
. tests/support/monitoring.sh
unset -f after_case

holds() { [ "$(figure "${2-$work/run}/result.json" "$1")" = True ] || fail "not true: $1: $(cat "$work/out")"; } # EXPRESSION [RUN]

scenario() { # STEP [LINE]
    printf 'schema: ordeal/scenario-1\ntitle: An alert\nworkload: { rate: 50/s }\nmethod: [{ %s }]\n%s\n' "$1" "${2-}" >"$work/scenario.yaml"
}
freeze='fault: process.freeze, target: { role: standby, process: everything }'

# RUN SECONDS: by how much Ordeal's clock was ahead. The evaluation interval is 1 s.
agrees_with_prometheus() {
    ask 'ALERTS{alertstate="firing"}[1h]' >"$work/series.json"
    python3 - "$1" "$2" "$work/series.json" <<'END' || fail "the time to the first alert is wrong in $1"
import datetime, json, sys
result = json.load(open(sys.argv[1] + "/result.json"))
start = json.loads(open(sys.argv[1] + "/journal.ndjson").readline())["wall"]
step = result["alerts"]["steps"][0]
fault = next(fault for fault in result["faults"] if fault["step"] == step["step"])
at = datetime.datetime.fromisoformat(start).timestamp() - float(sys.argv[2]) + fault["injected_at"] / 1000
fired = min(time for series in json.load(open(sys.argv[3]))["data"]["result"] for time, _ in series["values"]
            if series["metric"]["alertname"] == step["alert"] and time > at)
print(f"table: {step['text']}; by the series ALERTS, after {fired - at:.2f} s")
sys.exit(abs(fired - at - step["time_to_alert_ms"] / 1000) > 1)
END
}

case_healthy() {
    printf 'schema: ordeal/scenario-1\ntitle: Load\nmethod: [{ pause: 20s }]\n' >"$work/scenario.yaml"
    run 0 "$work/scenario.yaml"
    says 'alerts fired +none'
    holds 'j["alerts"]["list"] == []'
}

case_profile() {
    use_rules '' with-swap
    run 0 alerts
    use_rules ''
    cat "$work/out"
    local pair
    for pair in standby-gone:PostgresStandbyGone commits-wait:PostgresStandbyGone archiver-fails:PostgresArchiverFails \
        volume-fills:VolumeFills connection-slots:PostgresConnectionSlots swapping:HostSwaps no-primary:PostgresNoPrimary; do
        holds "[s['alert'] for s in j['alerts']['steps'] if s['step'] == '${pair%:*}'] == ['${pair#*:}']" "$(echo "$work"/run/*"${pair%:*}")"
        agrees_with_prometheus "$work"/run/*"${pair%:*}" 0
    done
    expect 0 /usr/bin/python3 tests/support/browser.py ${PICTURES:+--pictures "$PICTURES"} "$work"/run/*standby-gone/report.html "$work/run/report.html"
}

case_rule_removed() {
    use_rules '/alert: VolumeFills/,/^$/d'
    printf 'schema: ordeal/profile-1\ntitle: Two faults\nscenarios: [%s/scenarios/alert-volume-fills.yaml, %s/scenarios/alert-standby-gone.yaml]\n' \
        "$PWD" "$PWD" >"$work/profile.yaml"
    run 1 "$work/profile.yaml"
    cat "$work/out"
    says 'no alert fired within 40s of disk.fill on n[0-9]'
    says 'process.freeze on n[0-9]: PostgresStandbyGone fired'
    scenario "$freeze, for: until-alert, expect: { alert: VolumeFills }"
    run 4 "$work/scenario.yaml"
    says 'it has no alerting rule named VolumeFills'
    use_rules ''
}

# Only an alert with the topology's labels counts, and only one that began after the fault.
case_other_alerts() {
    use_rules '$a\      - { alert: Watchdog, expr: vector(1), labels: { cluster: lab, note: "<script>alert(1)</script>\\e[2J" } }\n      - { alert: Elsewhere, expr: up == 0, labels: { cluster: other } }
        s/for: 4s/for: 1h/'
    scenario "$freeze, for: 12s"
    run 0 "$work/scenario.yaml"
    says 'the fault ended while the alert was pending \(PostgresStandbyGone\)'
    says 'firing before +Watchdog'
    ! grep -q Elsewhere "$work/run/journal.ndjson" || fail "another cluster's alert was recorded"
    ! grep -q '<script>alert' "$work/run/report.html" || fail "a label became markup"
    scenario "$freeze, for: until-alert, expect: { alert: Watchdog, alert-within: 3s }"
    run 2 "$work/scenario.yaml"
    says 'Watchdog was already active before it'
    use_rules ''
}

case_clock() {
    scenario "$freeze, for: until-alert, expect: { alert: PostgresStandbyGone }" 'checks: { alerts: { ended-within: 20s } }'
    rm -rf "$work/run"
    expect 0 env FAKETIME_DONT_FAKE_MONOTONIC=1 faketime -f +60 "$ordeal" run "$work/scenario.yaml" -t "$topology" -o "$work/run"
    says 'PostgresStandbyGone ended [0-9]+ s after the recovery'
    agrees_with_prometheus "$work/run" 60
    holds 'j["faults"][0]["undone_at"] - j["faults"][0]["injected_at"] < j["alerts"]["steps"][0]["time_to_alert_ms"] + 3000'
    expect 0 "$ordeal" replay "$work/run" -t "$topology" -o "$work/replay"
    says 'PostgresStandbyGone fired after'
}

case_stays() {
    until_ok 60 is_found 'absent(min_over_time(up[30s]) == 0)' # an earlier freeze would fire the alert before the fault
    use_rules '$a\      - { alert: Stuck, expr: "min_over_time(up[30s]) == 0" }'
    scenario "$freeze, for: until-alert" 'checks: { alerts: { ended-within: 3s } }'
    run 1 "$work/scenario.yaml"
    says 'Stuck had not ended 3s after the recovery'
    use_rules ''
}

# The alert of the second fault is not that of the first.
case_next_fault() {
    scenario "fault: cpu.burn, target: { role: standby }, for: 6s, expect: { alert: any } }, { $freeze, for: until-alert"
    run 2 "$work/scenario.yaml"
    says 'step step-1 got no alert, but the next fault began too soon'
}

case_volume_guard() {
    scenario 'fault: disk.fill, target: { node: n3 }, with: { leave: 100MiB }, for: until-alert, expect: { alert: PostgresArchiverFails }'
    run 2 "$work/scenario.yaml"
    says 'no fault waits for an alert any longer: a volume of .* has only [0-9]+ MiB free'
    says 'its fault ended too soon'
}

respond() { # ALERT NOTE: as a team that needs three seconds
    echo go
    until_ok 60 grep -qs "$1 fired after" "$work/day/report.html" >&2
    sleep 3
    echo "note $2"
}

# The shipped scenario with shorter waits. The alerts reach the live page.
case_game_day() {
    sed 's/: 5m/: 20s/' scenarios/game-day.yaml >"$work/game-day.yaml"
    {
        respond 'process.freeze on n[0-9]: PostgresStandbyGone' 'on-call saw it'
        until_ok 60 grep -qs '"operator.prompt".*kill-primary' "$work/day/journal.ndjson" >&2
        until_ok 60 is_found 'absent(ALERTS)' >&2
        respond 'process.kill on n[0-9]: PostgresStandbyGone' 'DBA was paged'
        sleep 4
        sed 's/http-equiv="refresh"/name="refresh"/' "$work/day/report.html" >"${LIVE_PAGE-/dev/null}"
        until_ok 90 grep -qs '"run.end"' "$work/day/journal.ndjson" >&2
        echo 'done'
    } | expect 0 "$ordeal" gameday "$work/game-day.yaml" -t "$topology" -o "$work/day"
    cat "$work/out"
    says 'step kill-primary: time to alert: [0-9.]+ s; time to detect: [0-9.]+ s'
}

# Last, since Prometheus stays away.
case_silence() {
    scenario "$freeze, for: until-alert"
    rm -rf "$work/run"
    (until_ok 30 grep -qs fault.injected "$work/run/journal.ndjson" && kill -STOP "$prometheus") &
    run 2 "$work/scenario.yaml"
    says 'alerts: Prometheus at .* does not answer'
    stop_prometheus
    run 4 "$work/scenario.yaml"
    says 'the scenario needs the alerts of Prometheus'
    scenario "$freeze, for: 2s"
    run 0 "$work/scenario.yaml"
    says 'warning +alerts may be missing'
    says 'unknown, since Prometheus did not answer'
    sed -i '/^prometheus:/d' "$topology"
    run 4 alert-standby-gone
    says 'the topology names no Prometheus server'
}

lab_up -t topologies/lab-archive.yaml --manager "${MANAGER-manual}"
start_monitoring 'alert-within: 40s'
run_cases healthy profile rule-removed other-alerts clock stays next-fault volume-guard game-day silence -- "${@:2}"
