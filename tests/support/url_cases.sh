# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154,SC2034
# For tests beside an application, sourced:  . tests/support/url_cases.sh "$1" CASE... + CASE... -- "${@:2}"
# Each of the cases, or of those after --, runs the script anew, which ends with "$case".
# The cases after + are for the soak; see chosen_cases in assertions.sh.
if [ $$ -ne 1 ] && [ "$(id -u)" -eq 0 ]; then
    . tests/support/assertions.sh
    cases=$(chosen_cases "${@:2}") || exit
    failed=0
    for case in $cases; do
        since=$SECONDS
        unshare --net --ipc --pid --mount-proc --kill-child "$0" "$1" "$case" &&
            echo "ok $case ($((SECONDS - since)) s)" || failed=1
    done
    exit $failed
fi
case=case_${*: -1}
case=${case//-/_}
. tests/support/url.sh "$1"
. "$OLDPWD/tests/support/proxies.sh"

# The application has written, and each attempt outside that period succeeded within 2 s.
application_was_served() { # [FROM UNTIL], in seconds since 1970
    local lines
    lines=$(wc -l <truth)
    has_written() { [ "$(wc -l <truth)" -gt "$lines" ]; }
    until_ok 5 has_written
    kill "$application"
    awk -v from="${1-0}" -v until="${2-0}" -v name="${case#case_}" '$2 < from || $1 > until {
            if ($2 - $1 > most) most = $2 - $1
            if ($3 != "ok" || $2 - $1 > 2) { print; bad = 1 }
        }
        END { printf "table: %s: the application waited at most %.2f s\n", name, most; exit bad }' truth ||
        fail "the application was not served"
}

no_warning() { # but those about the access and the host's speed
    ! grep -E '^ +warning' "$run/report.txt" | grep -vE 'not visible|is slow' || fail "a warning"
}

start_watch() { # NAME URL [ARGUMENT...]
    run=$work/$1
    "${user[@]}" ordeal watch "${@:2}" --yes -o "$run" >out 2>err &
    orchestrator=$!
    until_ok 60 in_method "$1"
}

interrupt() { # EXIT_CODE
    local code=0
    kill "$orchestrator"
    wait "$orchestrator" || code=$?
    [ "$code" = "$1" ] || fail "exit $code, not $1: $(cat err out)"
}

short_scenario() { # STEP; writes short.yaml
    printf '%s\n' 'schema: ordeal/scenario-1' 'title: One step' 'baseline: { for: 1s }' "method: [$1]" \
        'recovery: { settle: 1s }' 'checks: { durability: {} }' >short.yaml
}
stress_step='{ fault: postgres.multixact, target: { role: client }, with: { reach: multixacts }, for: 4s }'

# In front of new_pair. Sets $pgpool, its URL.
new_pgpool() { # [SETTING...]
    cat >pgpool.conf <<END
backend_clustering_mode = 'streaming_replication'
listen_addresses = '127.0.0.1'
socket_dir = '$work'
pcp_socket_dir = '$work'
pid_file_name = '$work/pgpool.pid'
logdir = '$work'
load_balance_mode = on
sr_check_user = 'app'
sr_check_password = '$password'
sr_check_database = 'app'
failover_on_backend_error = off
backend_hostname0 = '127.0.0.1'
backend_port0 = 5432
backend_weight0 = 1
backend_hostname1 = '127.0.0.2'
backend_port1 = 5432
backend_weight1 = 1
$(printf '%s\n' "$@")
END
    echo "app:TEXT$password" >pool_passwd
    echo "app:$(printf %s "$password" | md5sum | cut -d ' ' -f 1)" >pcp.conf
    install -m 600 <(echo "*:*:app:$password") .pcppass
    chown nobody pool_passwd .pcppass
    "${user[@]}" setsid /usr/sbin/pgpool -n -f "$work/pgpool.conf" -F "$work/pcp.conf" 2>pgpool.log &
    pgpool=postgres://app:$password@127.0.0.1:9999/app
    until_ok 30 reachable "$pgpool"
}
