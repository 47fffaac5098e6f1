# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# For tests on the staging cluster whose member pg-03 is an emulated machine; sourced after staging.sh.
machine() { staging on pg-03 "$@"; }
patronictl() { staging on pg-01 patronictl -c /etc/patroni/patroni.yml "$@"; }
is_member() { patronictl list -f tsv | grep -qE "pg-03.*$1"; } # PATTERN of its role and state

# Patroni gets its default timing. Both standbys are synchronous, so that either can take over.
machine_up() {
    PACKAGES=qemu-system-x86 with_proxies scripts/install-packages
    STAGING_MACHINE=yes staging_up
    expect 0 patronictl edit-config --force -q -s synchronous_node_count=2 -s ttl=30 -s loop_wait=10 -s retry_timeout=10
    staging snapshot pg-03 >"$work/before"
}

# Emulation is slow: the topology gets a longer promise. Ordeal lowers the write rate by itself.
machine_deploy() {
    init_site
    sed -i -E 's/^( *failover:).*/\1 90s/; s/roles: \[client/roles: [power, client/' "$root/runner/site/topology.yaml"
    cat >>"$root/runner/site/topology.yaml" <<'YAML'
power:
  "off": [/usr/local/bin/power, "off", "{node}"]
  "cut": [/usr/local/bin/power, "off", "{node}"]
  "on": [/usr/local/bin/power, "on", "{node}"]
YAML
    expect 0 site deploy --yes
    cp -r scenarios "$root/runner/slow"
}

machine_is_as_before() { staging snapshot pg-03 | diff "$work/before" -; }

# Only a synchronous standby can be the candidate.
make_machine_primary() {
    staging healthy
    [ "$(staging primary)" != pg-03 ] || return 0
    until_ok 60 is_member Sync
    expect 0 patronictl switchover --force --candidate pg-03
    until_ok 60 is_member Leader
    staging healthy
}

run_on_machine() { # EXIT_CODE SCENARIO
    make_machine_primary
    expect "$1" site run "slow/$2.yaml" -o "results/$2-$SECONDS"
    echo "table: $2: $(head -n 1 "$work/out")"
}

set_unit() { # SETTING...; none removes the drop-in
    local directory=/etc/systemd/system/patroni.service.d
    machine rm -rf "$directory"
    [ $# -eq 0 ] || printf '%s\n' '[Service]' "$@" | machine install -D -m 644 /dev/stdin "$directory/test.conf"
    machine systemctl daemon-reload
}

derive() { sed "$3" "$root/runner/slow/$1.yaml" >"$root/runner/slow/$2.yaml"; } # SCENARIO NAME SED_SCRIPT
has_started() { grep -q "$1" "$work/background"; }

# The command runs beside the caller until `finish`.
begin() {
    site "$@" >"$work/background" 2>&1 &
    background=$!
}

finish() { # EXIT_CODE
    local code=0
    wait "$background" || code=$?
    [ "$code" -eq "$1" ] || { cat "$work/background"; fail "exit $code, not $1"; }
}

# The machine takes minutes to build, so the other cases still run after one has failed.
test_machine() { # CASE...
    local case failed=()
    machine_up
    machine_deploy
    for case in "$@"; do
        echo "table: $case begins after $SECONDS s"
        "$case" &
        wait $! || failed+=("$case")
    done
    [ ${#failed[@]} -eq 0 ] || fail "${failed[*]}"
    staging healthy
    expect 0 site undeploy --yes
    until_ok 60 machine_is_as_before
}
