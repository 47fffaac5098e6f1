#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 600 s
# limit: 2400 s
# Set-ups that Patroni 5 has added: a configuration for each role, and sites. Each goes through init,
# deploy, doctor, a switchover and undeploy.
#
# usage: tests/lab/staging/patroni_5.sh BUILD [CASE...]
. tests/support/staging.sh "$1"
data=/var/lib/postgresql/$pg_version/staging
yml=/etc/patroni/patroni.yml
members=(pg-01 pg-02 pg-03)
own="'local all postgres peer', 'host all postgres 127.0.0.1/32 scram-sha-256', 'host replication replicator 127.0.0.1/32 scram-sha-256'"
all="$own, 'host all postgres 10.92.0.0/24 scram-sha-256', 'host replication replicator 10.92.0.0/24 scram-sha-256'"

patronictl() { staging on pg-01 patronictl -c "$yml" "$@"; }
configure() { patronictl edit-config --force -q --apply - <<<"$1"; } # YAML
has_rule() { staging on "$1" grep -q "$2" "$data/pg_hba.conf"; }
answers() { [ "$(staging sql "$2")" = "$1" ]; } # VALUE QUERY
voters_are() { answers "$1" "SELECT string_agg(application_name, ' ' ORDER BY application_name)
    FROM pg_stat_replication WHERE sync_state <> 'async'"; }

reload() { # HOST
    patronictl reload --force staging "$1" >/dev/null
}

# A new site needs a restart of Patroni, which its service manager starts again.
place() { # SITE for each member
    local host
    for host in "${members[@]}"; do
        staging on "$host" sh -c "echo 'site: $1' >>$yml; pkill -KILL -f '[b]in/patroni '"
        shift
    done
    until_ok 60 has_sites
    staging healthy
}

has_sites() { [ "$(patronictl list -f json | grep -o '"Site": "[^"]' | wc -l)" = 3 ]; }

# Writes doctor's findings to $work/out, as "SEVERITY RULE NODE: TEXT".
findings() {
    site doctor --json >"$work/doctor.json" 2>"$work/err" || true
    python3 -c 'import json, sys
for f in json.load(open(sys.argv[1]))["findings"]:
    print(f["severity"], f["id"], "%s:" % f["node"], f["what"])' "$work/doctor.json" >"$work/out"
}

is_sound() {
    findings
    ! grep -E '^error|^[a-z-]* (member|standby|rewind|application)-' "$work/out" || fail "a healthy cluster has findings"
}

configuration() {
    local host
    patronictl show-config
    for host in "${members[@]}"; do staging on "$host" cat "$yml"; done
}

deployed() {
    # shellcheck disable=SC2119
    init_site
    configuration >"$work/before"
    expect 0 site deploy --yes
    expect 0 site deploy
    says 'up to date'
    is_sound
}

# Two runs, because the second one describes the cluster after the first one's switchover.
switches_over() {
    expect 0 site run switchover -o first
    is_sound
    expect 0 site run switchover -o second
    python3 -c 'import json, sys
def kept(path):
    cluster = json.load(open(path))
    for node in cluster["nodes"].values():
        (node.get("postgresql") or {}).pop("at_start", None)
    return json.dumps({**cluster, "data_mib": 0}, indent=1, sort_keys=True)
for path, out in zip(sys.argv[1:3], sys.argv[3:]):
    open(out, "w").write(kept(path))' "$root"/runner/{first,second}/cluster.json "$work"/{first,second}
    diff "$work"/{first,second} || fail "a switchover has changed the description"
}

undeployed() {
    local host
    expect 0 site undeploy --yes
    configuration | diff "$work/before" - || fail "Patroni's configuration has changed"
    for host in "${members[@]}"; do ! has_rule "$host" ordeal || fail "$host still has rules"; done
}

# A standby admits neither the application nor other members, and has settings of its own.
case_roles() {
    local host
    staging_up
    configure "postgresql:
  pg_hba: null
  pg_hba_primary: [$all, 'host shop shop 10.92.0.0/24 scram-sha-256']
  pg_hba_replica: [$own]
  parameters_primary: { work_mem: 8192, synchronous_commit: remote_apply }
  parameters_replica: { track_io_timing: on, hot_standby_feedback: on, default_transaction_read_only: on }"
    until_ok 20 answers 8MB 'SHOW work_mem'
    deployed
    switches_over
    grep -q '"settings.work_mem": "8MB"' "$work/first" || fail "the primary's setting is not described"
    ! grep track_io_timing "$work/first" | grep -v parameters_replica || fail "a standby's setting is the primary's"

    echo "one standby would not wait for the others as the primary"
    host=$(staging sql 'SELECT min(application_name) FROM pg_stat_replication')
    staging on "$host" sed -i 's/^postgresql:/&\n  parameters_primary: { work_mem: 8MB, synchronous_commit: local }/' "$yml"
    reload "$host"
    findings
    says "^error standby-synchronous-commit $host: synchronous_commit = local"
    ! grep work_mem "$work/out" || fail "one value in two spellings is a difference"
    staging on "$host" sed -i '/parameters_primary/d' "$yml"
    reload "$host"
    undeployed
}

# As `patroni --generate-config` leaves it: each member's file has the list. A role's list is added
# to the DCS, and another one to a single file.
case_mixed_lists() {
    STAGING_HBA=yml staging_up
    configure "postgresql: { pg_hba_replica: [$all], pg_ident_primary: ['staff root postgres'] }"
    staging on pg-03 sed -i "s|^postgresql:|&\\n  pg_hba_replica: [$own]|" "$yml"
    reload pg-03
    until_ok 20 has_no_shop pg-02
    until_ok 20 has_no_shop pg-03
    deployed
    switches_over
    staging on pg-02 sed -i '/^ *- host shop/d' "$yml"
    reload pg-02
    findings
    says '^warning member-difference pg-02: pg_hba.conf lacks .host shop shop'
    staging on pg-02 sed -i 's|^\( *\)- host all all all reject|\1- host shop shop 10.92.0.0/24 scram-sha-256\n&|' "$yml"
    reload pg-02
    undeployed
}

has_no_shop() { ! has_rule "$1" shop; }

# The list of the primary is added after deploy, and has none of Ordeal's rules.
case_lost_login() {
    staging_up
    deployed
    staging on pg-02 sed -i "s|^postgresql:|&\\n  pg_hba_primary: [$all]|" "$yml"
    staging on pg-03 sed -i "s|^postgresql:|&\\n  pg_hba_primary: [$all]|" "$yml"
    reload pg-02
    reload pg-03
    expect 5 site run switchover -o run
    says "rejects Ordeal's own login"
    says 'ordeal deploy'
    ! grep -E 'no node is primary|writes unavailable|^  [a-z-]+ +fail ' "$work/out" || fail "the cluster is blamed"
    expect 0 site deploy --yes
    expect 0 site recover run
    is_sound
}

zone_findings() { # MODE VOTERS [PATTERN...]: the findings of zone-loss match the patterns, one each
    local pattern
    configure "synchronous_cross_site: $1"
    until_ok 30 voters_are "$2"
    until_ok 30 is_ready
    sed -i '/^warning zone-loss/!d' "$work/out"
    for pattern in "${@:3}"; do says "$pattern"; done
    [ "$(grep -cE 'standby|commit' "$work/out")" = $(($# - 2)) ] || fail "under $1: $(cat "$work/out")"
}

is_ready() { findings && ! grep '^error' "$work/out"; }

case_sites() {
    staging_up
    place east east west
    configure '{ synchronous_mode: quorum, synchronous_cross_site: prefer_remote }'
    until_ok 30 voters_are pg-03
    deployed
    [ "$(grep -c 'zone: east' "$root/runner/site/topology.yaml")" = 2 ] || fail "init has written no zones"
    local east='zone east would leave .*too few standbys'
    zone_findings any 'pg-02 pg-03' "$east"
    zone_findings balanced 'pg-02 pg-03' "$east"
    zone_findings prefer_local pg-02 "$east"
    zone_findings local_only pg-02 "$east"
    zone_findings remote_only pg-03 "$east" 'zone west would leave no standby in a site'
    zone_findings prefer_remote pg-03 "$east"
    switches_over
    reported "$root/runner/first" 'switched over from pg-01 to pg-03'
    undeployed
}

# After Patroni's site_awareness.feature: a site for each member, priorities, and two standbys.
case_balanced() {
    staging_up
    staging on pg-03 sh -c "echo 'tags: { failover_priority: 3, sync_priority: 3 }' >>$yml"
    place dc1 dc2 dc3
    configure '{ synchronous_cross_site: balanced, synchronous_node_count: 2, primary_race_backoff: 10 }'
    until_ok 30 voters_are 'pg-02 pg-03'
    deployed
    ! grep 'warning zone-loss' "$work/out" || fail "three sites survive the loss of one"
    switches_over
    grep -q '"primary_race_backoff": "10"' "$work/first" || fail "a dynamic setting is not described"
    undeployed
}

after_case() {
    staging down
    find "$root" -mindepth 1 -delete
}

run_cases roles mixed-lists lost-login sites balanced -- "${@:2}"
