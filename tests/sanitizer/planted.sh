#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A defect for each sanitizer of the build is heard of, from where it is hardest: inside a node, not as root, with no
# environment and no standard error. A program without a defect is not. tests/run does this first, and listens meanwhile.
. tests/support/lab.sh "$1" "t-planted-$$"
. tests/sanitizer/reports.sh "$1"

plant() { # DEFECT
    on n1 setpriv --reuid postgres --regid postgres --clear-groups --reset-env /tmp/plant "$1" 2>/dev/null || true
}
heard() { # DEFECT PATTERN
    plant "$1"
    expect 0 sanitizer_reports
    says "plant: .*$2"
}

lab_up
on n1 install -m 755 /dev/stdin /tmp/plant <"$1/tests/sanitizer/plant"
plant nothing
expect 0 sanitizer_reports
[ ! -s "$work/out" ] || { cat "$sanitizer_log"; fail "reports, and nothing was planted"; }
[[ $1 != *undefined* ]] || heard overflow 'signed integer overflow'
[[ $1 != *address* ]] || heard freed 'heap-use-after-free'
[[ $1 != *address* ]] || heard arena 'heap-buffer-overflow'
[[ $1 != *address* ]] || heard leak 'detected memory leaks'
: >"$sanitizer_log"
