# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# For tests of `ordeal doctor` on a lab; sourced after lab.sh.
topology=$labs/$lab/topology.yaml

diagnose() { # CODE [TOPOLOGY [OPTION...]]
    expect "$1" "$ordeal" doctor --json -t "${2-$topology}" "${@:3}"
    cp "$work/out" "$work/doctor.json"
}

# shows EXPRESSION: in Python, about the last diagnosis. found(ID) and unchecked(ID) are lists of
# nodes, with "" for the cluster; what(ID) is the text; fault(NODE, NAME) is "STATUS: REASON".
shows() {
    python3 -c 'import json, sys
d = json.load(open(sys.argv[1]))
# The policy of a lab has no list, and known defects depend on the installed versions.
ids = {f["id"] for f in d["findings"]} - {"no-allow-list", "known-defect"}
# A lab takes its overcommit and its OOM scores from the host.
notes = {n["id"] for n in d["notes"]} - {"overcommit", "oom-postmaster", "inactive-defect"}
def found(id): return [f["node"] or "" for f in d["findings"] if f["id"] == id]
def unchecked(id): return [f["node"] or "" for f in d["not_checked"] if f["id"] == id]
def what(id): return " ".join(f["what"] for f in d["findings"] if f["id"] == id)
def fault(node, name):
    return next("%s: %s" % (f["status"], f["reason"] or "") for n in d["nodes"] for f in n["faults"]
                if (n["name"], f["name"]) == (node, name))
if not eval("(" + sys.argv[2] + ")"):
    sys.exit(json.dumps(d["findings"] + d["not_checked"], indent=1))' "$work/doctor.json" "$1" || fail "not true: $1"
}

fits() { # LINES, besides the known defects of the installed versions
    [ "$(sed '/\[known-defect\]/,/^$/d' "$work/out" | wc -l)" -le "$1" ] || fail "more than a screen: $(cat "$work/out")"
}

edited() { # SCRIPT of sed; prints the name of the lab's topology after it
    sed "$1" "$topology" >"$work/edited.yaml"
    echo "$work/edited.yaml"
}

shows_setting() { [ "$(sql "$1" "SHOW $2")" = "$3" ]; }

alter_system() { # NODE NAME VALUE
    sql "$1" "ALTER SYSTEM SET $2 = '$3'"
    sql "$1" "SELECT pg_reload_conf()" >/dev/null
    until_ok 5 shows_setting "$@"
}
