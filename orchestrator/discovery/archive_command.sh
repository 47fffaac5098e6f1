# SPDX-License-Identifier: MIT
# shellcheck shell=sh disable=SC2016,SC2034 # it writes commands, and probe_archive.sh uses its results
# Follows an archive_command through shells and scripts to WAL-G or pgBackRest, and runs nothing.
# read_commands sets tool, program, config, stanza, wrapper, prefix (the records of a command that
# gives the archiver the same environment) and obstacle (why there is no such command).
set -f
newline='
'
tool='' program='' config='' stanza='' wrapper='' prefix='' obstacle=''
script='' shell=/bin/sh previous='' names='' finished='' kept='' outer=''
word_part='"([^"\\]|\\.)*"|'\''[^'\'']*'\''|\$\([^)]*\)|`[^`]*`|[^[:space:];&|()<>"'\'']'

# One word a line, with its quotes; ";" for each operator and end of line; no comments.
tokens() {
    sed -e ':a' -e '/\\$/{N;s/\\\n/ /;ba' -e '}' | sed 'a;' |
        grep -aoE "#.*|[0-9]*[<>]+&? *($word_part)+|($word_part)+|[;&|()]" |
        sed '/^#/d; /^[0-9]*[<>]/d; s/^[&|()]$/;/'
}

is_script() { [ -f "$1" ] && [ "$(head -c 2 "$1" | tr -d '\0')" = '#!' ]; }

# ---- variables ----

is_name() { case $1 in '' | [0-9]* | *[!A-Za-z0-9_]*) return 1 ;; esac }
remember() { ! is_name "$1" || eval "variable_$1=\$2"; } # NAME VALUE
variable() { ! is_name "$1" || eval "printf %s \"\${variable_$1-}\""; }

# Sets `word` to a token without quotes, and with the variables that are known.
expand() { # TOKEN
    rest=$1 word=''
    case $rest in *[\"\']*) rest=$(printf %s "$rest" | tr -d "\"'") ;; esac
    case $rest in \~/*) rest=\$HOME${rest#?} ;; esac
    while [ "${rest#*\$}" != "$rest" ]; do
        word=$word${rest%%\$*} rest=${rest#*\$} default='$'
        case $rest in
        \{*) name=${rest%%\}*} && name=${name#?} rest=${rest#*\}} ;;
        *) name=${rest%%[!A-Za-z0-9_]*} && rest=${rest#"$name"} ;;
        esac
        case $name in *:-*) default=${name#*:-} name=${name%%:-*} ;; esac
        value=$(variable "$name")
        word=$word${value:-$default}
    done
    word=$word$rest
}

is_setting() { # NAME
    case $1 in
    *_BIN | *_CMD | *_LOG | *_CONF | *_CONFIG | WALG_CONFIG_PATH | PGBACKREST_STANZA) return 1 ;;
    WAL[EG]_* | AWS_* | S3_* | AZURE_* | GOOGLE_* | GCS_* | OS_* | SSH_* | *_PROXY | *_proxy | \
        PGBACKREST_* | PGHOST | PGPORT | PGUSER | PGDATABASE | PGPASS* | PGSSL* | PGSERVICE* | \
        SSL_CERT_* | LD_LIBRARY_PATH) ;;
    *) return 1 ;;
    esac
}

# Only these values may be printed.
is_public() { # NAME VALUE
    case $2 in *[!A-Za-z0-9_./:,\ -]*) return 1 ;; esac
    case $1 in
    *_PREFIX | *_PATH | *FILE | *_DIR | *_REGION | *_ENDPOINT | *_BUCKET | *_STYLE | *_METHOD | *_TYPE | \
        *_LEVEL* | *_CONCURRENCY | *_LIMIT | *_MAX* | *_CLASS | *_PROXY | *_proxy | *_RETENTION_* | \
        *HOST | *PORT | *USER | PGDATABASE | PGSSLMODE | GOOGLE_APPLICATION_CREDENTIALS) ;;
    *) case $2 in true | false | y | n | [0-9]) ;; *) return 1 ;; esac ;;
    esac
}

# ---- the prefix ----

add_prefix() { prefix=$prefix$(record prefix "$@")$newline; }
add_needed() { prefix=$prefix$(record needed "$@")$newline; }

# A script's values stay in it: the prefix evaluates its assignments to these names on each call.
add_assignments() {
    [ -n "$names" ] || return 0
    add_prefix "$shell" -ac 'eval "$(sed -E "s/(^|\s)#.*//" "$0" | grep -oE "$1")"; shift; exec "$@"' \
        "$script" "\\<(${names#?})=($word_part)*"
    add_needed "$script"
    names='' kept=$prefix
}

add_variable() { # NAME VALUE
    if is_public "$1" "$2"; then add_prefix /usr/bin/env "$1=$2"; else obstacle=secret; fi
    kept=$prefix
}

# Adds a name, and those that the script's assignment to it refers to.
add_name() { # NAME
    case "$names|" in *"|$1|"*) return 0 ;; esac
    assignments=$(tokens <"$script" | grep "^$1=") || return 0
    case $assignments in *"$newline"*) obstacle=environment ;; esac # a condition may choose one
    names="$names|$1"
    for name in $(printf %s "$assignments" | grep -oE '\$\{?\w+' | tr -d '${'); do add_name "$name"; done
}

take_assignment() { # NAME VALUE
    remember "$1" "$2"
    is_setting "$1" || return 0
    if [ -n "$script" ]; then add_name "$1"; else add_variable "$1" "$2"; fi
}

is_known_path() { case $1 in *[\$\`]* | [!/]* | '') obstacle=environment && return 1 ;; esac }

take_file() { # FILE
    is_known_path "$1" && [ -f "$1" ] || return 0
    add_assignments
    add_prefix "$shell" -ac '. "$0" >&2; exec "$@"' "$1"
    add_needed "$1"
    kept=$prefix
    for token in $(tokens <"$1" | grep '='); do
        expand "$token"
        remember "${word%%=*}" "${word#*=}"
    done
}

take_directory() { # DIRECTORY PROGRAM [OPTION]
    is_known_path "$1" || return 0
    path=$(find_program "$2")
    is_known_path "$path" || return 0
    add_assignments
    add_prefix "$path" ${3:+"$3"} "$1"
    add_needed "$path" "$1"
    for path in $(set +f && printf '%s\n' "$1"/*); do
        [ ! -f "$path" ] || remember "${path##*/}" "$(head -n 1 "$path")"
    done
}

# ---- commands ----

find_program() ( # NAME
    case $1 in /*) set -- "$1" ;; *) set -- "$(PATH=$(variable PATH) && command -v -- "$1")" ;; esac
    [ ! -f "$1" ] || printf %s "$1"
)

take_program() { # TOOL WORD: directories such as /etc/wal-g have these names too
    [ ! -d "$2" ] || return 0
    tool=$1 program=$(find_program "$2") config='' stanza='' calls=''
    [ -x "$program" ] || program=
    add_assignments
}

take_script() { # DEPTH PATH
    [ "$1" -gt 0 ] && is_script "$2" || return 0
    add_assignments
    set -- "$1" "$2" "$script" "$shell" "$prefix" "$kept" "$obstacle"
    script=$2 kept=$prefix
    case $(head -n 1 "$2") in *bash*) shell=/bin/bash ;; *) shell=/bin/sh ;; esac
    read_commands $(($1 - 1)) "$(head -c 65536 "$2")"
    script=$3 shell=$4 names=''
    [ -n "$finished" ] || { prefix=$5 kept=$6 obstacle=$7 && return; }
    wrapper=$2
    [ "$calls" = forwards ] || return 0
    finished='' # the caller's further arguments are the archiver's
    [ -z "$obstacle" ] || [ -n "$config$stanza" ] || program=$2 prefix=$5 obstacle=$7 wrapper=''
}

take_inline() { # DEPTH TOKEN: the argument of sh -c
    [ "$1" -gt 0 ] || return 0
    shell=/bin/${outer##*/}
    case $previous in *l*) add_prefix "$shell" -lc 'exec "$@"' "$shell" ;; esac
    kept=$prefix
    read_commands $(($1 - 1)) "$(printf %s "$2" | sed "s/^[\"']//; s/[\"']\$//; s/\\\\\([\"\$]\)/\1/g")"
}

take_option() { # START OPTION: both archivers have a variable for each option
    name=$1$(printf %s "${2%%=*}" | cut -c 3- | tr a-z- A-Z_)
    remember "$name" "${2#*=}"
    add_variable "$name" "${2#*=}"
}

read_argument() { # WORD
    case $previous in
    *=*) ;;
    --config | --stanza | --repo?* | --wal[eg]-* | --aws-*) set -- "$previous=$1" ;;
    esac
    case $1 in
    --config=*) config=${1#*=} ;;
    --stanza=*) stanza=${1#*=} ;;
    --config-include-path* | --config-path*) record obstacle includes ;;
    --repo*=*) take_option PGBACKREST_ "$1" ;;
    --wal[eg]-*=* | --aws-*=*) take_option '' "$1" ;;
    wal-push | archive-push) calls=pushes ;;
    '$@' | '$*' | '$') calls=${calls:-forwards} ;;
    esac
}

read_program() { # DEPTH WORD
    [ "${2##*/}" != wal-e ] || [ -d "$2" ] || record obstacle wal-e
    case ${2##*/} in
    wal-g | wal-g-pg*) take_program wal-g "$2" ;;
    pgbackrest) take_program pgbackrest "$2" ;;
    envdir | s6-envdir | chpst | sh | bash | dash | echo | printf | logger | test | \[ | \[\[ | cd) outer=$2 ;;
    eval) obstacle=environment ;;
    [A-Za-z]*) take_script "$1" "$(find_program "$2")" ;;
    esac
}

read_word() { # DEPTH WORD TOKEN
    case ${outer##*/}:${previous##*/}:$2 in
    echo:* | printf:* | logger:* | test:* | \[* | cd:*) ;;
    *:.:* | *:source:*) take_file "$2" ;;
    *:env:[\$\`]* | *:export:[\$\`]*) take_file "$(printf %s "$2" | grep -oE '/[^ |)`]+' | tail -n 1)" ;;
    envdir:* | s6-envdir:*) take_directory "$2" "$outer" && outer='' ;;
    chpst:-e:*) take_directory "$2" "$outer" -e ;;
    chpst:*:-e/*) take_directory "${2#-e}" "$outer" -e ;;
    *sh:-c:* | *sh:-[a-z]*c:*) take_inline "$1" "$3" ;;
    *) if [ "${2%%=*}" != "$2" ] && is_name "${2%%=*}"; then
        take_assignment "${2%%=*}" "${2#*=}"
    else read_program "$1" "$2"; fi ;;
    esac
}

# A command that names the archiver but archives nothing, such as `which wal-g`, does not count.
end_command() {
    if [ -n "$tool" ] && [ -n "$calls" ]; then finished=yes; else tool='' prefix=$kept; fi
    outer=''
}

read_token() { # DEPTH WORD TOKEN
    case $tool:$3 in
    *:\;) end_command ;;
    :*) read_word "$@" ;;
    *) read_argument "$2" ;;
    esac
    previous=$2
}

read_commands() { # DEPTH TEXT
    IFS=$newline outer='' previous=''
    for token in $(printf '%s\n' "$2" | tokens); do
        [ -z "$finished" ] || break
        expand "$token"
        case $token in \$[A-Za-z_\{]*) word=$(printf %s "$word" | tr ' ' '\n') ;; esac
        set -- "$1" "$token"
        for part in $word; do read_token "$1" "$part" "$2"; done
    done
}
