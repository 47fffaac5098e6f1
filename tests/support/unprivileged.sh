# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# Runs Ordeal as `nobody`, from a copy in $work; sourced after lab.sh and patroni.sh.
mkdir "$work/bin" "$work/tmp"
cp -r "${ordeal%/*}"/{ordeal,ordeald,ordeal-guardian} scenarios tests/support/outage_client.py "$work/bin"
chown -R nobody "$work"
user=(setpriv --reuid nobody --regid nogroup --clear-groups env -C "$work" HOME="$work" TMPDIR="$work/tmp"
    XDG_STATE_HOME= PATH="$work/bin:$pg_bin:/usr/bin:/bin")

as_user() { "${user[@]}" "$@"; } # [NAME=VALUE...] COMMAND...

# url_run CODE NAME ARGUMENT...: `ordeal run`; the run directory is $work/NAME, and $run afterwards.
# It watches after an action only if an argument says so.
url_run() {
    run=$work/$2
    expect "$1" as_user ordeal run --watch-for 0s "${@:3}" --yes -o "$run"
    junit_agrees "$run" "$1"
}

in_method() { grep -qs '"step.start"' "$work/$1/journal.ndjson"; } # NAME

# beside_client CONNINFO NAME ARGUMENT...: a run that passes, and measures the same outage as a client
# that shares no code with it. That client needs the table `independent`. Its resolution is an
# interval of 50 ms and a login at each end of the outage.
beside_client() {
    local client client_ms
    rm -f "$work/stop"
    as_user "$venv/bin/python" bin/outage_client.py "$1" stop >"$work/client" &
    client=$!
    url_run 0 "${@:2}" --url "$1"
    touch "$work/stop"
    wait "$client"
    client_ms=$(cat "$work/client")
    echo "table: $2: independent client $client_ms ms;$(report_of "$run" | grep '^  outage')"
    holds "f['happened'] and abs(f['outage_ms'] - $client_ms) <= f['resolution_ms'] + 150"
    nothing_lost "$run"
}
