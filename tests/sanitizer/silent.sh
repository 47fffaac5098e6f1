#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# No sanitizer has reported anything, in any program, whatever the test that ran it said. tests/run does this last.
set -euo pipefail
. tests/sanitizer/reports.sh "$1"

reports=$(sanitizer_reports) && [ -z "$reports" ] && exit
echo "$reports"
echo "FAIL: see $sanitizer_log; a report stands above the name of the next test that ended"
exit 1
