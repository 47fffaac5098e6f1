# SPDX-License-Identifier: MIT
# shellcheck shell=sh disable=SC2154 # archive_command.sh sets them
# usage: probe_archive.sh [OWNER] <ARCHIVE_COMMAND
# Prints the setup of the archiver in an archive_command. Follows archive_command.sh, and is run by
# probe.c, which defines `record`. The command can hold secrets and is never printed.
# Without OWNER, it runs with the server's user and environment, as the archiver does in a container.
owner=${1-$(id -u)} inherited=''
home=$(getent passwd "$owner" | cut -d : -f 6)

first_file() { for file; do [ ! -f "$file" ] || { printf '%s\n' "$file" && return; }; done; }

# pgBackRest reads conf.d only when it is not given a file.
configuration() (
    cat "${config:-/dev/null}"
    [ "$tool" = pgbackrest ] && [ -z "$given_config" ] || return 0
    set +f
    for file in /etc/pgbackrest/conf.d/*.conf; do [ ! -f "$file" ] || { echo && cat "$file"; }; done
)

# pgBackRest's variable for a key, or else the key's last value in its files.
setting() { # KEY
    ! variable "PGBACKREST_$(printf %s "$1" | tr a-z- A-Z_)" | grep . || return 0
    configuration | tr -d "\"'\r" | tr ',{}' '[\n*]' | {
        value=''
        while IFS=':= 	' read -r key rest || [ -n "$key" ]; do
            [ "$key" != "$1" ] || value=${rest%% \#*}
        done
        printf '%s\n' "$value"
    }
}

# A variable, or else a setting at the top level of WAL-G's file, which ignores the case of keys.
wal_g_setting() { # KEY
    ! variable "$1" | grep . && [ -n "$config" ] || return 0
    case $config in *.json | *.hcl) indented='^$' ;; *) indented='^[[:space:]]' ;; esac
    case $config in *.json) depth=-1 ;; *) depth=0 ;; esac
    sed "/^\[/,\$d; /$indented/d; s/^export //; s/[{}]/,&,/g" "$config" | tr -d "\"'\r" | tr ',' '\n' | {
        value=''
        while IFS=':= 	' read -r key rest || [ -n "$key" ]; do
            case $key in '{') depth=$((depth + 1)) ;; '}') depth=$((depth - 1)) ;; esac
            [ "$depth" -gt 0 ] || [ "$(printf %s "$key" | tr '[:lower:]' '[:upper:]')" != "$1" ] ||
                value=${rest%% \#*}
        done
        printf '%s\n' "$value"
    }
}

read_wal_g() {
    [ -n "$config" ] || config=$(first_file "$home/.walg.json" "$home/.walg.toml" "$home/.walg.yaml" \
        "$home/.walg.yml" "$home/.walg.env")
    [ -z "$(wal_g_setting WALG_S3_PREFIX)$(wal_g_setting WALE_S3_PREFIX)" ] || return 0
    path=$(wal_g_setting WALG_FILE_PREFIX) below=$(wal_g_setting WALG_STORAGE_PREFIX)
    [ -n "$path" ] || path=$(wal_g_setting WALE_FILE_PREFIX)
    record repository "${path:+${path#file://localhost}${below:+/$below}}"
}

pgbackrest_obstacles() {
    [ -n "$(setting repo1-host)" ] || return 0
    minor=$(exec_as "$(id -u "$owner" || id -u)" '' "HOME=$home" "$program" version | cut -d . -f 2 | tr -dc 0-9)
    [ "${minor:-0}" -ge 55 ] || record obstacle repository-host
}

read_pgbackrest() {
    given_config=$config
    [ -n "$config" ] || config=$(first_file /etc/pgbackrest/pgbackrest.conf /etc/pgbackrest.conf)
    [ -n "$program" ] || return 0
    pgbackrest_obstacles
    case $(setting repo1-host):$(setting repo1-type) in
    : | :posix | :cifs) path=$(setting repo1-path) && record repository "${path:-/var/lib/pgbackrest}" ;;
    esac
}

read_environment() {
    # shellcheck disable=SC2013 # each line is one word
    for name in $(awk 'BEGIN { for (name in ENVIRON) if (name ~ /^[A-Z][A-Z0-9_]*$/) print name }' | sort); do
        eval "remember $name \"\${$name-}\""
        case $name in
        WAL[EG]_* | AWS_* | S3_* | AZURE_* | GOOGLE_* | GCS_* | PGBACKREST_*) inherited="$inherited, $name" ;;
        esac
    done
}

[ $# -gt 0 ] || read_environment
remember HOME "$home"
remember PATH "$PATH:/usr/local/bin"
read_commands 3 "$(cat)"
[ -n "$tool" ] || exit 0
[ "$tool" != wal-g ] || config=${config:-$(variable WALG_CONFIG_PATH)}
[ "$tool" != pgbackrest ] ||
    config=${config:-$(variable PGBACKREST_CONFIG)} stanza=${stanza:-$(variable PGBACKREST_STANZA)}
case $config in '') ;; /*) [ -f "$config" ] ;; *) false ;; esac || obstacle=config config=''
case $tool in wal-g) read_wal_g ;; pgbackrest) read_pgbackrest ;; esac
[ -n "$config$prefix$obstacle$inherited" ] || [ -z "$program" ] || is_script "$program" || obstacle=config
record archiver "$tool" "$program" "$config" "$stanza" "$wrapper"
printf %s "$prefix"
record inherited "${inherited#, }"
if [ -n "$inherited" ] && [ -z "$config$prefix" ]; then # the restoring node has no such environment
    case $tool in
    wal-g) record needed \~postgres/.walg.json ;;
    pgbackrest) record needed /etc/pgbackrest/pgbackrest.conf ;;
    esac
fi
record obstacle "$obstacle"
