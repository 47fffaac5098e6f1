# SPDX-License-Identifier: MIT
# shellcheck shell=sh
# usage: probe_archive.sh OWNER <ARCHIVE_COMMAND
# Finds WAL-G or pgBackRest in an archive_command and in the scripts that it calls, without running
# them. Run by probe.c, which defines `record`. The command can hold secrets and is never printed.
set -f
owner=$1
tool='' program='' config='' stanza='' environment='' wrapper='' previous=''

# One word a line, without comments, quotes and operators.
words() { cut -d '#' -f 1 | tr -d "\"'" | tr -s ';&|()`[:space:]' '\n'; }

is_script() { [ -f "$1" ] && [ "$(head -c 2 "$1" | tr -d '\0')" = '#!' ]; }

# Replaces each script by its name and its words.
expand_scripts() { # DEPTH
    while IFS= read -r word || [ -n "$word" ]; do
        printf '%s\n' "$word"
        case ${word##*/} in wal-g | wal-g-pg* | pgbackrest) continue ;; esac
        case $word in /*) path=$word ;; [a-z]*) path=/usr/local/bin/$word ;; *) continue ;; esac
        if [ "$1" -gt 0 ] && is_script "$path"; then
            printf '\t%s\n' "$path"
            head -c 65536 "$path" | words | expand_scripts $(($1 - 1))
        fi
    done
}

read_word() { # WORD
    case $previous in --config) config=$1 ;; --stanza) stanza=$1 ;; esac
    case $1 in
    '	'*) [ -n "$tool$wrapper" ] || wrapper=${1#?} ;;
    --config=* | PGBACKREST_CONFIG=*) config=${1#*=} ;;
    --config-include-path* | --config-path*) record obstacle includes ;;
    --stanza=* | PGBACKREST_STANZA=*) stanza=${1#*=} ;;
    . | source | envdir | */envdir | chpst | */chpst | --repo* | WAL[EG]_*=* | AWS_*=* | AZURE_*=* | \
        GOOGLE_*=* | PGBACKREST_*=*) environment=yes ;;
    esac
    case ${1##*[/=]} in
    wal-g | wal-g-pg*) take_program wal-g "${1#*=}" ;;
    pgbackrest) take_program pgbackrest "${1#*=}" ;;
    esac
    previous=$1
}

take_program() { # TOOL WORD: directories such as /etc/wal-g have these names too
    [ -z "$program" ] && [ ! -d "$2" ] || return 0
    tool=$1
    program=$(command -v "$2") || program=
    [ -x "$program" ] || program=
}

first_file() { for file; do [ ! -f "$file" ] || { printf '%s\n' "$file" && return; }; done; }

home_of_owner() { getent passwd "$owner" | cut -d : -f 6; }

# pgBackRest reads conf.d only when it is not given a file.
configuration() (
    cat "$config"
    [ "$tool" = pgbackrest ] && [ -z "$given_config" ] || return 0
    set +f
    for file in /etc/pgbackrest/conf.d/*.conf; do [ ! -f "$file" ] || { echo && cat "$file"; }; done
)

# The last value of a key in a file of `KEY: VALUE` or `KEY=VALUE` pairs; also reads JSON.
setting() { # KEY
    configuration | tr -d "\"'\r" | tr ',{}' '[\n*]' | {
        value=''
        while IFS=':= 	' read -r key rest || [ -n "$key" ]; do
            [ "$key" != "$1" ] || value=${rest%% \#*}
        done
        printf '%s\n' "$value"
    }
}

# A setting at the top level of WAL-G's file, which ignores the case of keys.
wal_g_setting() { # KEY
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
    home=$(home_of_owner)
    [ -n "$config" ] || config=$(first_file "$home/.walg.json" "$home/.walg.toml" "$home/.walg.yaml" \
        "$home/.walg.yml" "$home/.walg.env")
    [ -f "$config" ] || return 0
    [ -z "$(wal_g_setting WALG_S3_PREFIX)$(wal_g_setting WALE_S3_PREFIX)" ] || return 0
    path=$(wal_g_setting WALG_FILE_PREFIX) below=$(wal_g_setting WALG_STORAGE_PREFIX)
    [ -n "$path" ] || path=$(wal_g_setting WALE_FILE_PREFIX)
    record repository "${path:+${path#file://localhost}${below:+/$below}}"
}

pgbackrest_obstacles() {
    [ -n "$(setting repo1-host)" ] || return 0
    minor=$("$program" version | cut -d . -f 2 | tr -dc 0-9)
    [ "${minor:-0}" -ge 55 ] || record obstacle repository-host
}

read_pgbackrest() {
    given_config=$config
    [ -n "$config" ] || config=$(first_file /etc/pgbackrest/pgbackrest.conf /etc/pgbackrest.conf)
    [ -f "$config" ] && [ -n "$program" ] || return 0
    pgbackrest_obstacles
    case $(setting repo1-host):$(setting repo1-type) in
    : | :posix | :cifs) path=$(setting repo1-path) && record repository "${path:-/var/lib/pgbackrest}" ;;
    esac
}

describe() {
    while IFS= read -r word; do read_word "$word"; done
    case $tool in wal-g) read_wal_g ;; pgbackrest) read_pgbackrest ;; *) return 0 ;; esac
    case $config in /*) [ -f "$config" ] || config= ;; *) config= ;; esac
    record archiver "$tool" "$program" "$config" "$stanza" "$wrapper"
    [ -z "$environment" ] || record obstacle environment
}

words | expand_scripts 2 | describe
