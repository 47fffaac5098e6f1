# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# For tests of "Outcomes on the labs" in scenarios/README.md; sourced after lab.sh.
. tests/support/consumers.sh
. tests/support/faults/examples.sh

documented_lab_up() { # NAME
    local cell words
    cell=$(tests/support/outcomes.py lab "$1")
    read -ra words <<<"$cell"
    lab_up -t "topologies/lab-${words[0]}.yaml" "${words[@]:1}"
    documented_lab=$1
}

# Runs a shipped scenario or profile, and asserts its outcome. It starts the lab unless documented_lab_up has,
# and leaves it up. The run directory is $run afterwards. A line that begins with this call and a literal NAME
# replaces that entry's part of the soak.
run_as_documented() { # NAME [OPTION...]
    local outcome reason names name
    run=${documented_run:-$work/$1}
    local command=("$ordeal" run "scenarios/$1.yaml" -t "$topology" -o "$run" "${@:2}")
    outcome=$(tests/support/outcomes.py outcome "$1")
    if [[ $outcome == *device-mapper ]] && reason=$(unmet_need ,device-mapper,); then skip "$reason"; fi
    [ "${documented_lab-}" = "$1" ] || documented_lab_up "$1"
    documented_lab=
    case $outcome in
    pass*)
        expect 0 "${command[@]}"
        # A profile also passes if it skips a scenario.
        names=$(tests/support/outcomes.py scenarios "$1")
        [ "$names" = "$1" ] || for name in $names; do says "^$name +pass( |\$)"; done
        ;;
    'fails the check '*)
        expect 1 "${command[@]}"
        check_holds "${outcome##* }" 'c["verdict"] == "fail"'
        ;;
    'shows the defect '*) # with the exit codes of tests/defects/run
        "${command[@]}" >"$work/out" 2>"$work/err" || true
        holds "r['exit_code'] in (1, 5) and 'known defect ${outcome##* } of' in str(r['reasons'])"
        ;;
    *) fail "$1 has an unknown outcome: $outcome" ;;
    esac
}
