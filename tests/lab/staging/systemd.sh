#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# ordeal deploy on hosts whose PID 1 is systemd: the agent survives a reboot and the loss of the data
# volume, starts before Patroni, and can be restarted without effect on PostgreSQL. The client host
# has no systemd. After ordeal undeploy, all hosts are as before.
. tests/support/lab.sh "$1" unused
root=$(mktemp -d -p /var/tmp)
trap 'status=$?; last_words $status; staging down; rm -rf "$work" "$root"; exit $status' EXIT
ordeal=$(realpath "$ordeal")
hosts=(pg-01 pg-02 pg-03 app-01)
patroni='patroni-staging.service'
volume='var-lib-postgresql.mount'
units=/etc/systemd/system

staging() { tests/support/external/staging.sh "$root" "$@"; }
on() { staging on "$@"; }
on_site() { staging runner "$ordeal" "$@" -t site/topology.yaml; }
service() { on "$1" sh -c "$(cat orchestrator/deploy/service.sh)" service.sh "${@:2}"; } # HOST ACTION...
patronictl() { on pg-01 patronictl -c /etc/patroni/patroni.yml "$@"; }
property() { on "$1" systemctl show --value -p "$3" "$2"; } # HOST UNIT NAME
postmaster() { on "$1" sed -n 1p /var/lib/postgresql/15/staging/postmaster.pid; }
has_booted() { [[ $(on "$1" systemctl is-system-running) =~ running|degraded ]]; }
listens() { on "$1" grep -q ':1D08 00000000:0000 0A' /proc/net/tcp; } # port 7432
has_new_agent() { [ "$(property "$1" ordeald MainPID)" != "$2" ] && service "$1" running; } # HOST OLD_PID
has_the_setting() { on "$1" grep -q work_mem /var/lib/postgresql/15/staging/postgresql.auto.conf; }
is_as_before() { staging snapshot "$1" | diff "$work/$1.before" -; }

reboot_host() {
    staging reboot "$1"
    until_ok 60 has_booted "$1"
}

override() { # HOST UNIT TEXT
    on "$1" mkdir -p "$units/$2.d"
    on "$1" tee "$units/$2.d/test.conf" <<<"$3" >/dev/null
}

drop_override() { # HOST UNIT
    on "$1" rm "$units/$2.d/test.conf"
    on "$1" rmdir --ignore-fail-on-non-empty "$units/$2.d"
    on "$1" systemctl daemon-reload
}

deploy() {
    expect 0 staging runner "$ordeal" init deploy@pg-01 --client app-01 --endpoint app-01:5000 -o site
    expect 0 on_site deploy --yes
    [ "$(service pg-01 kind) $(service app-01 kind)" = "systemd supervisor" ] || fail "wrong service managers"
    expect 0 on pg-01 systemd-analyze verify --man=no ordeald.service
    ! grep ordeald "$work/err" || fail "systemd objects to the unit"
}

restarts_leave_postgres_alone() { # HOST
    local server guardian
    server=$(postmaster "$1")
    on "$1" systemctl restart ordeald
    guardian=$(property "$1" ordeald MainPID)
    on "$1" kill -KILL "$guardian"
    until_ok 20 has_new_agent "$1" "$guardian"
    on "$1" pg_isready -q || fail "PostgreSQL on $1 ended with the agent"
    [ "$(postmaster "$1")" = "$server" ] || fail "PostgreSQL on $1 was restarted"
}

stopping_the_unit_undoes_faults() {
    local injection
    tests/support/external/staging.sh "$root" runner "$ordeal" inject postgres.settings -t site/topology.yaml \
        --target pg-02 --for 2m --with settings=work_mem=7MB >"$work/inject" 2>&1 &
    injection=$!
    until_ok 30 grep -q active "$work/inject"
    has_the_setting pg-02 || fail "the fault had no effect"
    on pg-02 systemctl stop ordeald
    ! has_the_setting pg-02 || fail "the fault outlived the unit"
    [ "$(property pg-02 ordeald Result)" = success ] || fail "the guardian did not stop cleanly"
    on pg-02 systemctl start ordeald
    kill "$injection"
    wait "$injection" || true
}

# The delay stands for an undo. Without the ordering, Patroni would start first.
starts_before_patroni() {
    override pg-03 ordeald.service $'[Service]\nExecStartPre=/bin/sleep 2'
    reboot_host pg-03
    listens pg-03 || fail "no agent after a reboot"
    [ "$(property pg-03 ordeald ActiveEnterTimestampMonotonic)" -le \
        "$(property pg-03 "$patroni" ExecMainStartTimestampMonotonic)" ] || fail "Patroni started before the agent"
    [[ $(property pg-03 ordeald After) == *$volume* ]] || fail "the agent does not wait for the volume"
    drop_override pg-03 ordeald.service
    staging healthy
}

# When a device vanishes, systemd stops its mount unit, and with it whatever requires that.
survives_the_volume() {
    local guardian
    guardian=$(property pg-03 ordeald MainPID)
    on pg-03 systemctl stop "$volume"
    [ "$(property pg-03 "$patroni" ActiveState)" != active ] || fail "the volume was not lost"
    [ "$(property pg-03 ordeald MainPID)" = "$guardian" ] || fail "the agent stopped with the volume"
    override pg-03 "$volume" $'[Mount]\nWhat=/dev/missing'
    reboot_host pg-03
    [ "$(property pg-03 "$volume" ActiveState)" = failed ] || fail "the volume was mounted"
    listens pg-03 || fail "no agent after a boot without the volume"
    drop_override pg-03 "$volume"
    on pg-03 systemctl start "$patroni"
    staging healthy
}

a_broken_agent_does_not_delay_patroni() {
    on pg-03 mv /etc/ordeal/ordeald.conf /etc/ordeal/good.conf
    on pg-03 sh -c 'sed "s|\"$| --key /missing.key\"|" /etc/ordeal/good.conf >/etc/ordeal/ordeald.conf'
    reboot_host pg-03
    [ "$(property pg-03 "$patroni" ActiveState)" = active ] || fail "Patroni did not start"
    expect 1 service pg-03 start
    says 'missing\.key'
    expect 1 service pg-03 running
    on pg-03 mv /etc/ordeal/good.conf /etc/ordeal/ordeald.conf
    expect 0 service pg-03 start
    staging healthy
}

# Under ha.manager manual and without service commands, the agent restarts PostgreSQL with pg_ctl.
a_server_that_the_agent_started_outlives_it() {
    local before
    cat >"$root/runner/site/manual.yaml" <<YAML
schema: ordeal/topology-1
name: staging
ha: { manager: manual }
control: { ca: pki/ca.crt, certificate: pki/orchestrator.crt, key: pki/orchestrator.key }
database:
  version: 15
  data: /var/lib/postgresql/15/staging
  superuser: { user: ordeal_admin, password-file: /etc/ordeal/admin.pass }
  workload: { user: ordeal_load, password-file: /etc/ordeal/load.pass, database: ordeal }
  replication: { user: ordeal_replication, password-file: /etc/ordeal/replication.pass }
endpoint: { address: app-01, port: 5000 }
nodes:
$(printf '  - { name: pg-0%s, address: 10.92.0.%s, roles: [database] }\n' 1 1 2 2 3 3)
  - { name: app-01, address: 10.92.0.9, roles: [client] }
YAML
    before=$(postmaster pg-03)
    expect 0 patronictl pause --wait
    expect 0 staging runner "$ordeal" inject postgres.settings -t site/manual.yaml --target pg-03 --for 5s \
        --with settings=shared_buffers=40MB --with restart=yes
    [ "$(postmaster pg-03)" != "$before" ] || fail "the agent did not restart PostgreSQL"
    on pg-03 grep -qE "^Groups:.*\<$(id -g postgres)\>" "/proc/$(postmaster pg-03)/status" ||
        fail "the server lacks its owner's groups"
    restarts_leave_postgres_alone pg-03
    expect 0 patronictl resume --wait
    expect 0 patronictl restart --force staging pg-03
    staging healthy
}

# The bare host has no cron, so this runs the command of the crontab itself.
the_supervisor_starts_at_boot() {
    local ordeald
    ordeald=$(on app-01 find /opt/ordeal -name ordeald)
    on app-01 test ! -e /etc/cron.d/ordeald || fail "a crontab without cron"
    on app-01 ln -s /bin/true /usr/sbin/cron
    expect 0 service app-01 install "$ordeald" '' </dev/null
    on app-01 rm /usr/sbin/cron
    staging reboot app-01
    expect 1 service app-01 running
    on app-01 env PATH=/usr/bin:/bin sh -c "$(on app-01 sed -n 's/^@reboot root //p' /etc/cron.d/ordeald)"
    listens app-01 || fail "the crontab does not start the agent"
    expect 0 service app-01 running
}

install_refuses_what_it_cannot_write() {
    on pg-02 tee "$units/ordeald.service" <<<'[Service]' >/dev/null
    expect 1 service pg-02 install /bin/true '' <packaging/ordeald.service
    says 'was not written by ordeal deploy'
    expect 0 service pg-02 remove
    on pg-02 rm "$units/ordeald.service" || fail "somebody else's unit was removed"
    on pg-02 mount -t tmpfs -o size=4k tmpfs "$units"
    on pg-02 fallocate -l 4k "$units/filler"
    expect 1 service pg-02 install /bin/true '' <packaging/ordeald.service
    says 'could not write .*No space left on device'
    [ "$(on pg-02 ls "$units")" = filler ] || fail "a partial file was left"
    on pg-02 umount "$units"
}

expect 0 env STAGING_INIT=systemd tests/support/external/staging.sh "$root" up
for host in "${hosts[@]}"; do staging snapshot "$host" >"$work/$host.before"; done
deploy
restarts_leave_postgres_alone pg-01
stopping_the_unit_undoes_faults
starts_before_patroni
survives_the_volume
a_broken_agent_does_not_delay_patroni
a_server_that_the_agent_started_outlives_it
the_supervisor_starts_at_boot
expect 0 on_site status
expect 0 on_site undeploy --yes
install_refuses_what_it_cannot_write
for host in "${hosts[@]}"; do until_ok 20 is_as_before "$host"; done
