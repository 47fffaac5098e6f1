#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 200 s
# Defects that all members share, or that show only at a failover or a restart.
#
# usage: tests/lab/doctor/shared_defects.sh BUILD [CASE...]
. tests/support/lab.sh "$1" "t-shared-$$"
. tests/support/certificate.sh
. tests/support/archive.sh
. tests/support/members.sh

sed '/^archive:/d' "$work/lab.yaml" >"$work/now.yaml"
lab_up -t "$work/now.yaml"
hba=$(sql n1 'SHOW hba_file')
address() { sed -n "s/.*name: $1, address: \([0-9.]*\).*/\1/p" "$topology"; }
observed() { # SED-SCRIPT
    sed -E "s/^ha:.*/ha: { manager: observe }/; s/routing: manager/routing: hosts/; $1" "$topology" >"$work/observed.yaml"
    echo "$work/observed.yaml"
}

case_own_login() {
    local node
    for node in $members; do put_rule "$node" "host replication all $(address "$node")/32 reject"; done
    expect 0 "$ordeal" doctor -t "$topology"
    for node in $members; do drop_rules "$node"; done
}

case_observed_login() {
    local script
    put_rule n3 "host replication all $(address n2)/32 reject"
    for script in '' '/^  replication:/d'; do
        topology=$(observed "$script") finds 'error member-replication n3: n2 cannot log in to it for replication .*pg_hba.conf'
    done
    grep -q 'n1 to n2: its primary_conninfo names no member' "$work/doctor.json" || fail "it is silent about n1"
    drop_rules n3
    topology=$(observed "$script") finds_nothing
}

case_former_members() {
    local names
    names=$(sql n3 'SHOW synchronous_standby_names')
    set_on n3 "synchronous_standby_names = 'ANY 1 (n3, n7, n8)'"
    finds 'error standby-sync-set n3: .* names 0 that exist'
    each_member 1 former
    was_never_primary n3 former
    set_on n3 "synchronous_standby_names = '$names'"
    finds_nothing
}

case_old_collation() {
    sql n1 "CREATE DATABASE old TEMPLATE template0 ENCODING UTF8 LOCALE_PROVIDER icu ICU_LOCALE 'en-US' COLLATION_VERSION '1.0'"
    until_ok 20 all_have n1 2
    finds 'error member-unsafe n1: collation .* .the indexes were built with 1.0'
    [ "$(grep -c '^error member-unsafe' "$work/out")" = 3 ] || fail "not all members are named"
    sql n1 "UPDATE pg_database SET datcollate = 'xx_XX.UTF-8' WHERE datname = 'old'"
    finds 'error member-incomplete n1: locale xx_XX.UTF-8 .* is missing for database old'
    sql n1 'DROP DATABASE old'
}

# Ten times the input may take ten times as long.
measured() { # LABEL: sets $ms
    local began=${EPOCHREALTIME/./} kib
    kib=$(python3 -c 'import resource, subprocess, sys
subprocess.run(sys.argv[1:], stdout=subprocess.DEVNULL, check=True)
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)' "$ordeal" "${@:2}" -t "$topology")
    ms=$(((${EPOCHREALTIME/./} - began) / 1000))
    echo "table: $2 with $1: $ms ms, $((kib / 1024)) MiB"
    [ "$kib" -lt 102400 ] || fail "more than 100 MiB"
}

measure_both() { # LABEL
    rm -rf "$certificate"
    profile baseline
    certify 0 --profile "$work/profile.yaml" --without swap,oom,multixact,connection-storm,node-kill,archive
    measured "$1" doctor
    measured "$1" verify "$certificate"
}

case_many_rules() {
    local count node small
    for count in 1000 10000; do
        for node in $members; do
            drop_rules "$node"
            seq -f "host db%g all $(address n1)/32 scram-sha-256 # planted" $count | on "$node" tee -a "$hba" >/dev/null
        done
        measure_both "$count rules"
        small=${small-$ms}
    done
    [ "$ms" -le $((10 * small)) ] || fail "the time grows faster than the rules"
    for node in $members; do drop_rules "$node"; done
}

case_pending() {
    local node
    for node in $members; do set_on "$node" "shared_preload_libraries = 'no_such_module'"; done
    finds 'warning member-difference n1: shared_preload_libraries after a restart is no_such_module; the next crash applies it'
    sed 's/timeout: recovery-limit[^,}]*/timeout: 15s/' scenarios/primary-kill.yaml >"$work/kill.yaml"
    expect 5 "$ordeal" run "$work/kill.yaml" -t "$topology" -o "$work/pending"
    grep -q 'cannot start with its configuration.*no_such_module' "$work/pending/journal.ndjson" || fail "no cause is given"
    ! grep -q 'rebuilt n1' "$work/pending/journal.ndjson" || fail "n1 was rebuilt"
}

run_cases own-login observed-login former-members old-collation many-rules pending -- "${@:2}"
