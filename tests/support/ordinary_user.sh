# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# For the scripts in tests/unprivileged, sourced:  . tests/support/ordinary_user.sh "$1"
# If root started the script, it starts again as an ordinary user.
set -euo pipefail
[ $EUID -ne 0 ] || exec scripts/as-user "$1" env -u HEALTHY_RUNS -u RESULTS "$0" "$1"
. tests/support/assertions.sh
work=$(mktemp -d)
trap 'exit 1' INT TERM

# Servers overwrite their environment, but work in the cluster's directory.
nothing_left() { # DIRECTORY: of a cluster that was started with STARTED_BY=$work
    local left
    left=$(grep -lszxF "STARTED_BY=$work" /proc/[0-9]*/environ; find /proc/[0-9]*/cwd -lname "$1*" 2>/dev/null) || true
    echo "processes: $left"
    [[ -z $left && ! -e $1 ]]
}
