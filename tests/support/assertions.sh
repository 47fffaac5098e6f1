# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# What test scripts share: assertions on commands, whose output they keep in $work, and cases; sourced.
. tests/support/environment.sh
. tests/support/reports.sh

fail() {
    echo "FAIL: $*"
    exit 1
}

# expect CODE COMMAND...: output goes to $work/out and $work/err
expect() {
    local wanted=$1 got=0
    shift
    "$@" >"$work/out" 2>"$work/err" || got=$?
    [ "$wanted" -ne 0 ] || [[ " $* " != *" run "* ]] || count_healthy "$work/out" quiet "$got"
    ! malformed_events "$work/err" || fail "a malformed event: $*"
    [ "$got" -eq "$wanted" ] && return
    cat "$work/err" "$work/out"
    fail "exit $got, not $wanted: $*"
}

says() { # PATTERN: in what the last command of expect printed
    grep -qE "$1" - "$work/err" <<<"$(unwrapped "$work/out")" && return
    cat "$work/err" "$work/out"
    fail "not said: $1"
}

said() { tr -s ' \n' ' ' <"$work/out" | grep -qE "$1" || says "$1"; } # wherever it is wrapped

# until SECONDS COMMAND...: wait until it succeeds
until_ok() {
    local limit=$1 end=$((SECONDS + $1))
    shift
    until "$@" >"$work/until" 2>&1; do
        [ "$SECONDS" -lt "$end" ] || {
            cat "$work/until"
            rm "$work/until"
            fail "still not after $limit s: $*"
        }
        sleep 0.05
    done
}

members_agree() { # COMMAND...: a `doctor` that has compared the members, and finds nothing about them
    "$@" --json >"$work/out" 2>"$work/err" || true
    says '"ordeal/doctor-1"'
    ! grep -A 4 '"id": *"member-' "$work/out" || fail "the members of a healthy cluster differ"
}

skip() {
    echo "$*"
    exit 77
}

# Prints the cases that were named after --, or else those before the plus. Those after the plus are for
# the soak: EXTENT=soak chooses only them, and EXTENT=full all.
chosen_cases() { # CASE... [+ CASE...] -- [CASE...]
    local all=" $* " name
    local listed=${all%% -- *} named=${all#* -- }
    for name in $named; do
        [[ "$listed " == *" $name "* ]] || fail "there is no case $name; the cases are:${listed/ +/}" >&2
    done
    case ${EXTENT-} in
    full) echo "${named:-${listed/ +/}}" ;;
    soak) echo "${named:-${listed#* +}}" ;;
    *) echo "${named:-${listed% +*}}" ;;
    esac
}

# The case wal-gap calls case_wal_gap, and the case restore:wal-g calls case_restore with the argument
# wal-g. A script may define after_case, for example to take its lab down.
run_cases() { # as chosen_cases
    local case_names case_name case_words case_began
    case_names=$(chosen_cases "$@") || exit
    for case_name in $case_names; do
        case_began=$SECONDS
        IFS=: read -ra case_words <<<"$case_name"
        "case_${case_words[0]//-/_}" "${case_words[@]:1}"
        ! declare -F after_case >/dev/null || after_case
        echo "ok $case_name ($((SECONDS - case_began)) s)"
    done
}
