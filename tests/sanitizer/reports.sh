# SPDX-License-Identifier: MIT
# What sanitizers print in any program of a build, sourced:  . tests/sanitizer/reports.sh BUILD
sanitizer_pipe=/var/cache/ordeal/sanitizer-reports # as in forward.c
sanitizer_log=$1/sanitizer.log

# From now on, into the log; $listener is who does it. There is one pipe on a host, so one run listens at a time.
listen_to_sanitizers() {
    local pipe
    mkdir -p "${sanitizer_pipe%/*}" && { [ -p "$sanitizer_pipe" ] || mkfifo -m 622 "$sanitizer_pipe"; } || return
    exec {pipe}<>"$sanitizer_pipe" || return
    flock -n "$pipe" || { echo "another run with sanitizers listens at $sanitizer_pipe" && return 1; }
    : >"$sanitizer_log"
    cat <&"$pipe" >>"$sanitizer_log" &
    listener=$!
    exec {pipe}<&-
}

# The first line of each report so far, and how often it came. Fails if the listener does not pass a mark on.
sanitizer_reports() {
    local mark="mark $EPOCHREALTIME" end=$((SECONDS + 10))
    echo "$mark" 1<>"$sanitizer_pipe"
    until grep -qaF "$mark" "$sanitizer_log"; do
        [ "$SECONDS" -lt "$end" ] || { echo "nobody listens at $sanitizer_pipe" && return 1; }
        sleep 0.05
    done
    { grep -aE 'runtime error: |ERROR: [A-Za-z]+Sanitizer' "$sanitizer_log" || true; } | sed -E 's/==[0-9]+==//' | sort | uniq -c
}
