# SPDX-License-Identifier: MIT
# For lab tests around an archive, sourced after lab.sh: a small lab with an archiver, and a scenario that judges its archive.
# Before a failover `at`, `from`, `rate` and `earlier` may be parameters of its checks, and `unseen` that no node sees the
# repository: Ordeal has to ask the archiver then.

cat >"$work/lab.yaml" <<END
schema: ordeal/lab-1
name: archive
promise: { durability: quorum, failover: 30s }
ha: { manager: manual, fence: control, management-network: yes, detect: 1s, promote: safe }
archive: { tool: TOOL, program: PROGRAM }
database:
  settings: { shared_buffers: 32MB, max_connections: 60, min_wal_size: 64MB, max_wal_size: 128MB }
nodes:
  - { name: n1, zone: a, roles: [database], memory: 384MiB, volumes: { system: 320MiB, data: 1GiB } }
  - { name: n2, zone: b, roles: [database], memory: 384MiB, volumes: { system: 320MiB, data: 1GiB } }
  - { name: n3, zone: c, roles: [database], memory: 384MiB, volumes: { system: 320MiB, data: 1GiB } }
  - { name: c1, zone: a, roles: [client], volumes: { system: 320MiB } }
  - { name: p1, zone: a, roles: [power] }
END
scenario() { # STEP...
    cat >"$work/scenario.yaml" <<END
schema: ordeal/scenario-1
title: An archive under test
workload: { clients: 4, rate: 100/s, rows: 2 }
baseline: { for: 2s }
method:
$(printf '  - { %s }\n' "$@")
recovery: { timeout: 60s, settle: 8s }
checks: { durability: {}, archive: { earlier: ${earlier:-0} }, backup: {}, restore: { at: ${at:-end}, from: ${from:-own}${rate:+, rate: $rate} } }
END
}
run() { # CODE NAME [TOPOLOGY]
    expect "$1" "$ordeal" run "$work/scenario.yaml" -t "${3:-$labs/$lab/topology.yaml}" -o "$work/$2"
}
kill="name: kill, fault: process.kill, target: { role: primary, process: everything }, expect: { failover: yes }"
failover() { # TOOL PROGRAM NAME STEP...: the lab stays up
    sed "s#TOOL#$1#; s#PROGRAM#$2#" "$work/lab.yaml" >"$work/now.yaml"
    lab_up -t "$work/now.yaml"
    "${first:-true}"
    scenario "${@:4}"
    cp "$labs/$lab/topology.yaml" "$work/topology.yaml"
    [ -z "${unseen-}" ] || sed -i 's/, files: [^ ]*//' "$work/topology.yaml"
    run 0 "$3" "$work/topology.yaml"
    reported "$work/$3" "files since .* are archived and intact${unseen:+ .read through the archiver.}"
    reported "$work/$3" "^  archiver +$1 v?[0-9]"
    [ "$1" = pgbackrest ] || reported "$work/$3" "; $1 agrees"
    reported "$work/$3" '^  restore +pass +restored [0-9]+ of [0-9]+ acknowledged commits in'
    echo "table: $3: $(report_of "$work/$3" | sed -nE 's/ measured .*//; s/^  restore +pass +//p')"
}
