#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 200 s
# No program of the cluster runs as root, or in root's group, during init, deploy, doctor, a run with an archive,
# verify -t and undeploy. The stand-ins are those of tests/support/external/shapes/stand-ins.sh.
. tests/support/staging.sh "$1"
calls=$root/shared/calls

# Since the last step, Ordeal has called these stand-ins. The cluster's and the test's calls have other cgroups.
called() { # STEP NAME...
    local name names
    ! grep -E '^\S+ (0|\S+ (\S+,)?0(,\S+)?) ' "$calls" || fail "$1 ran these as root"
    names=$(tail -n "+$((seen + 1))" "$calls" | awk '$4 !~ /patroni|etcd|console/ { print $1 }' | sort -u)
    seen=$(wc -l <"$calls")
    echo "table: $1: $(xargs <<<"$names")"
    for name in "${@:2}"; do grep -qxF "$name" <<<"$names" || fail "$1 did not call $name"; done
}

has_archive_command() { [ "$(as_postgres "$1" psql -XAtc 'SHOW archive_command')" = "$2" ]; } # HOST COMMAND
as_postgres() { staging on "$1" runuser -u postgres -- env -C / "${@:2}"; }

set_archive_command() { # COMMAND
    local host
    expect 0 as_postgres pg-01 patronictl -c /etc/patroni/patroni.yml edit-config --force -p "archive_command=$1"
    for host in pg-0{1,2,3}; do until_ok 30 has_archive_command "$host" "$1"; done
}

STAGING_SHAPE=stand-ins staging_up
seen=0

# init asks pgBackRest for its version if the repository is on another host. The server gets no further than `false`.
set_archive_command 'false && pgbackrest --stanza=staging --repo1-host=app-01 archive-push %p'
init_site
called 'init with pgBackRest' psql python3-patroni pgbackrest

set_archive_command '/usr/local/bin/push-wal %p'
init_site --force
grep -q '^archive:' "$root/runner/site/topology.yaml" || { cat "$root/runner/site/topology.yaml"; fail "no archive"; }
called 'init with WAL-G' psql python3-patroni

expect 0 site deploy --yes
called deploy psql python3-patroni

expect 0 site doctor
called doctor pg_controldata python3-patroni wal-g envdir environment-file

# The certificate is incomplete, since this is its only run.
{ cat scenarios/torn-write.yaml; printf '  %s\n' 'archive: {}' 'restore: {}'; } >"$root/runner/torn.yaml"
printf 'schema: ordeal/profile-1\ntitle: Test\nscenarios: [./torn.yaml]\n' >"$root/runner/profile.yaml"
expect 2 site certify -v --profile profile.yaml -o certificate
says 'torn +pass'
called 'the run' wal-g envdir environment-file postgres pg_controldata pg_waldump

expect 2 site verify certificate --ca site/pki/ca.crt
called 'verify -t' python3-patroni

expect 0 site undeploy --yes
called undeploy psql python3-patroni
