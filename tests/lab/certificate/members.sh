#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 200 s
# limit: 1200 s
# A certificate describes every member without a secret, `verify` lists what has changed or what another cluster has
# otherwise, and an error about one member allows no PASS.
#
# usage: tests/lab/certificate/members.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-cert-members-$$"
. tests/support/certificate.sh
. tests/support/archive.sh
. tests/support/wal_g.sh
. tests/support/members.sh
waived=--without=swap,oom,multixact,connection-storm,node-kill,archive

plant_secrets() { # NODE WORD
    set_on "$1" "archive_command = 'TOKEN=Hush-$2-command $walg --config $config wal-push %p'"
    on "$1" sh -c "echo \"app.signing = 'Hush-$2-setting'\" >>$data/postgresql.auto.conf"
    put_rule "$1" "host nothing nobody 192.0.2.0/24 ldap ldapserver=l ldapbasedn=b ldapbinddn=d ldapbindpasswd=Hush-$2-hba"
    on "$1" sh -c "sed -i '/^AWS_SECRET/d' $config; echo 'AWS_SECRET_ACCESS_KEY: Hush-$2-file' >>$config"
    on "$1" sh -c "sed -i '/^GOMAXPROCS/d; /^WALG_FILE_PREFIX/a GOMAXPROCS: ${1: -1}' $config" # may differ
}

has_no_secret() { ! grep -r -e Hush- -e "$app_password" "$@" || fail "a secret is shown"; }

case_certify() {
    for node in $members; do plant_secrets "$node" one; done
    finds_nothing
    profile each-member
    certify 0 --profile "$work/profile.yaml" "$waived"
    says 'members +n1, n2, n3 worked as the primary'
    states '[(m["name"], m["verdict"], m["primary_in"]) for m in c["members"]] == [(n, "pass", ["each-member"]) for n in ("n1", "n2", "n3")]'
    has_no_secret "$certificate" "$work/out" "$work/err" "$work/doctor.json"
    verify 0 -t "$topology"
    says 'the cluster is unchanged'
    [ -z "${KEEP-}" ] || cp -r "$certificate" "$KEEP"
}

case_changes() { # F9
    set_on n2 'log_min_duration_statement = 100'
    verify 0 -t "$topology"
    says 'these changes cannot change a verdict'
    says 'nodes.n2.member.settings.log_min_duration_statement: not set -> 100ms'
    certify 0 --profile "$work/profile.yaml" "$waived"

    for setting in 'superuser_reserved_connections = 0' "work_mem = '64MB'" 'commit_delay = 100'; do set_on n2 "$setting"; done
    drop_rules n2
    plant_secrets n2 two
    verify 2 -t "$topology"
    for change in 'pending.superuser_reserved_connections: not set -> 0' 'settings.work_mem: not set -> 64MB' settings.commit_delay \
        {settings.archive_command,settings.app.signing}': its hidden value has changed' 'logins.pg_hba.conf has'; do
        says "nodes.n2.member.$change"
    done
    has_no_secret "$work/out" "$work/err"
    certify 4 --profile "$work/profile.yaml" "$waived"
    finds 'member-difference n2: archive_command, which may hold a secret, is not the same as on n1, n3'
    has_no_secret "$work/doctor.json" "$work/err"
}

# No scenario promotes the member.
case_error_allows_no_pass() {
    set_on n3 "archive_command = '/bin/true'"
    profile standby-loss
    local certificate=$work/failed
    certify 1 --profile "$work/profile.yaml" "$waived"
    says "FAIL +n3: the archiver's program is none"
    says 'n2 not-tested: never the primary'
}

case_other_cluster() { # F10
    cp "$labs/$lab/pki/ca.crt" "$work/ca.crt"
    expect 0 "$ordeal" lab down --name "$lab"
    sed 's/name: n\([0-9]\)/name: db\1/; s/^name: archive/name: production/' "$work/now.yaml" >"$work/other.yaml"
    lab_up -t "$work/other.yaml"
    local members='db1 db2 db3'
    add_application
    for node in $members; do plant_secrets "$node" three; done
    compare() { expect "$1" "$ordeal" verify "$certificate" --ca "$work/ca.crt" -t "$topology" --other-cluster; }
    compare 0
    says 'this cluster is like the one that was tested'
    says '^ +values that may hold a secret'
    set_on db2 'full_page_writes = off'
    compare 2
    says 'DIFFERS from the one that was tested'
    [ "$(grep '^ *nodes[.]' "$work/out")" = '    nodes.db2.postgresql.full_page_writes: on -> off' ] || fail "$(cat "$work/out")"
}

sed "s#TOOL#wal-g#; s#PROGRAM#$walg#" "$work/lab.yaml" >"$work/now.yaml"
lab_up -t "$work/now.yaml"
add_application
run_cases certify changes error-allows-no-pass other-cluster -- "${@:2}"
