# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# Assertions on commands, whose output they keep in $work; sourced.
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
