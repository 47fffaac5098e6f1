# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# For lab tests with a defect on one member; sourced after lab.sh and certificate.sh.
members='n1 n2 n3'
app_password=App-Secret-4711

primary() { for node in $members; do [ "$(sql "$node" 'SELECT pg_is_in_recovery()' 2>/dev/null)" != f ] || echo "$node"; done; }
a_standby() { for node in $members; do [ "$node" = "$(primary)" ] || echo "$node"; done | tail -n 1; }
app_sql() { on "$1" psql -XAtq -v ON_ERROR_STOP=1 -U ordeal_admin -d app -c "$2"; }
reload() { sql "$1" 'SELECT pg_reload_conf(), pg_sleep(0.2)' >/dev/null; }
set_on() { sql "$1" "ALTER SYSTEM SET $2" && reload "$1"; }
reset_on() { sql "$1" "ALTER SYSTEM RESET $2" && reload "$1"; }

# An application with a database that sorts by ICU, and an index of pg_trgm. The topology states its login.
add_application() {
    local first
    first=$(primary)
    sql "$first" "CREATE ROLE app LOGIN PASSWORD '$app_password'"
    sql "$first" "CREATE DATABASE app OWNER app TEMPLATE template0 ENCODING UTF8 LOCALE_PROVIDER icu ICU_LOCALE 'en-US'"
    app_sql "$first" 'CREATE EXTENSION pg_trgm; CREATE TABLE notes (note text PRIMARY KEY);
        CREATE INDEX ON notes USING gin (note gin_trgm_ops); ALTER TABLE notes OWNER TO app'
    echo "$app_password" | on c1 install -m 600 /dev/stdin /var/lib/ordeal/app.password
    topology=$work/topology.yaml
    cat "$labs/$lab/topology.yaml" - >"$topology" <<END
load:
  programs:
    - { name: app, user: app, database: app, password-file: /var/lib/ordeal/app.password }
END
    data=$(sed -n 's/^  data: //p' "$topology") bin=$(sed -n 's/^  bin: //p' "$topology")
    hba=$(sql "$first" 'SHOW hba_file')
    until_ok 20 all_have "$first" 2
}

put_rule() { on "$1" sed -i "1i $2 # planted" "$hba" && reload "$1"; } # NODE RULE
drop_rules() { on "$1" sed -i '/# planted/d' "$hba" && reload "$1"; }

doctor() { "$ordeal" doctor -t "$topology" --json >"$work/doctor.json" 2>"$work/err" || true; }

# Writes to $work/out the findings about members and the application, as "SEVERITY RULE NODE: TEXT".
member_findings() {
    doctor
    python3 -c 'import json, sys
for f in json.load(open(sys.argv[1]))["findings"]:
    if f["id"].startswith(("member-", "application-", "standby-")):
        print(f["severity"], f["id"], "%s:" % f["node"], f["what"])' "$work/doctor.json" >"$work/out"
}

finds() { # PATTERN
    member_findings
    says "$1"
    echo "table: $(grep -E "$1" "$work/out" | head -n 1)"
}

finds_nothing() {
    member_findings
    [ ! -s "$work/out" ] || fail "a healthy cluster has findings: $(cat "$work/out")"
}

each_member() { # CODE NAME
    expect "$1" "$ordeal" run each-member -t "$topology" -o "$work/$2"
}

was_never_primary() { # NODE RUN
    ! grep '"event": *"member"' "$work/$2/journal.ndjson" | grep "\"node\": *\"$1\"" | grep -q '"role": *"primary"' ||
        fail "$1 was promoted in $2"
}

case_healthy() { # SECONDS that each-member may take
    finds_nothing
    local began=$SECONDS first
    first=$(primary)
    each_member 0 healthy
    echo "table: each-member: $((SECONDS - began)) s"
    [ $((SECONDS - began)) -le "$1" ] || fail "more than $1 s"
    reported "$work/healthy" 'n1, n2, n3 worked as the primary'
    [ "$(grep -c 'its WAL reached the archive; the application worked' "$work/healthy/journal.ndjson")" = 4 ] || fail "not 4 turns"
    [ "$(primary)" = "$first" ] || fail "$first is not the primary again"
    finds_nothing
}

case_application_login() { # F1
    local node
    node=$(a_standby)
    put_rule "$node" 'host all app all reject'
    finds "error application-login $node: load app cannot log in as app .*pg_hba.conf rejects"
    says "warning member-difference $node: pg_hba.conf also has .host all app all reject."
    each_member 1 locked-out
    says "members: $node: load app cannot log in"
    says "with $node as the primary, load app still did not work after 30 s: .*pg_hba.conf rejects"
    drop_rules "$node"
}

case_other_prefix() { # F5
    local node
    node=$(a_standby)
    on "$node" cp "$config" "$config.right"
    on "$node" install -d -o postgres /var/lib/ordeal/elsewhere
    on "$node" sed -i 's#^WALG_FILE_PREFIX:.*#WALG_FILE_PREFIX: /var/lib/ordeal/elsewhere#' "$config"
    finds "error member-unsafe $node: what the archiver sees is empty, but "
    each_member 1 other-prefix
    says "members: $node: what the archiver sees"
    was_never_primary "$node" other-prefix
    on "$node" cp "$config.right" "$config"
}
