# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# Assertions on the reports of a run; sourced by assertions.sh.

# Prints a summary, a full report or a profile's table with each entry on one line. The command that
# removes a leftover keeps its own line. Other text is printed unchanged.
unwrapped() { # FILE
    awk 'function continues() {
            if (part == "table") return /^    /
            if (part == "headline" && /^  / && !/^  (also|scenario)   /) return 1
            if (part == "headline") part = "entries"
            if (part != "entries" || match($0, /[^ ]/) != 18) return 0
            return line !~ /^ +on / && !(line ~ /^  leftover / && /^ +on [^ ]+: /)
        }
        continues() { sub(/^ +/, ""); line = line " " $0; next }
        NR > 1 { print line }
        { line = $0 }
        /^(PASS|FAIL|INCONCLUSIVE|ABORTED|REFUSED|NOT RECOVERED)  / { part = "headline" }
        /^scenario +verdict / { part = "table" }
        END { if (NR > 0) print line }' "$1"
}

report_of() { unwrapped "$1/report.txt"; } # RUN

reported() { # RUN PATTERN: in its full report
    grep -qE "$2" <<<"$(report_of "$1")" && return
    cat "$1/report.txt"
    fail "not in the report of $1: $2"
}

reason_is() { # RUN PATTERN: one of the reasons for its verdict
    reported "$1" "^(FAIL|INCONCLUSIVE|ABORTED|REFUSED|NOT RECOVERED|  also)  .*$2"
}

nothing_lost() { reported "$1" '^  commits +[0-9]+ acknowledged, 0 lost'; } # RUN

# junit.xml parses, and has a failure or an error exactly when the exit code is not 0.
junit_agrees() { # DIRECTORY EXIT_CODE
    /usr/bin/python3 -c 'import sys
from junitparser import Error, Failure, JUnitXml
cases = [case for suite in JUnitXml.fromfile(sys.argv[1]) for case in suite]
bad = any(isinstance(one, (Error, Failure)) for case in cases for one in case.result)
sys.exit(not cases or bad != (sys.argv[2] != "0"))' "$1/junit.xml" "$2" && return
    cat "$1/junit.xml" || true
    fail "$1/junit.xml does not agree with exit code $2"
}

# For tests/release/run: adds the verdict of each run in the output of `ordeal run` to the file
# $HEALTHY_RUNS. These are runs that should pass, so a failure without a verdict counts too.
count_healthy() { # FILE [quiet|busy [EXIT-CODE]]
    [ -z "${HEALTHY_RUNS-}" ] || awk -v host="${2-quiet}" -v code="${3-0}" '
        NR == 1 && /^(PASS|FAIL|INCONCLUSIVE|ABORTED|REFUSED|NOT RECOVERED)  / { print tolower($1), host; bad += $1 != "PASS" }
        table && /^$|^[^ ][^:]*: (min|none) / { exit }
        table && /^[^ ]/ && $2 != "skipped" { print $2, host; bad += $2 != "pass" }
        /^scenario +verdict / { table = 1 }
        END { if (code != 0 && !bad) print "fail", host }' "$1" >>"$HEALTHY_RUNS"
}

# Prints the complaints of a run about events that do not match their declaration; fails without any.
malformed_events() { # FILE...: they need not exist
    { cat "$@" 2>/dev/null || true; } | grep -a 'internal error: journal event'
}
