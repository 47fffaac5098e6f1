# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# Removes what the caller has set for PostgreSQL, archivers, object stores, HA managers and proxies.
# It would change results, or lead a test to the caller's own server or archive. Sourced by tests/run
# and assertions.sh. Only the first time counts, so that a test may set these for what it starts.

if [ -z "${TEST_PROXIES+set}" ]; then
    export TEST_PROXIES=
    for variable in $(compgen -e); do
        case ${variable^^} in
        PGAUDIT) ;; # of a test
        HTTP_PROXY | HTTPS_PROXY | ALL_PROXY | NO_PROXY)
            TEST_PROXIES+=$variable=${!variable}$'\n'
            unset "$variable"
            ;;
        PG* | PSQL* | WALG_* | WALE_* | AWS_* | S3_* | AZURE_* | GOOGLE_* | GCS_* | OS_* | PATRONI* | ETCD*)
            unset "$variable"
            ;;
        esac
    done
    unset variable
    export AWS_EC2_METADATA_DISABLED=true # or a client without keys asks the cloud for this host's
fi

with_proxies() { # COMMAND... that downloads
    local proxies
    mapfile -t proxies < <(printf %s "$TEST_PROXIES")
    env "${proxies[@]}" "$@"
}
