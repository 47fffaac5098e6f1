# SPDX-License-Identifier: MIT
# For lab tests with the real WAL-G, sourced after lab.sh.

walg=$(command -v wal-g) || skip "WAL-G is not installed: docs/wal-g.md"
config=/var/lib/ordeal/wal-g.yaml
pgp="WALG_PGP_KEY_PATH: /var/lib/ordeal/wal-g.key"

# Brotli needs a build tag.
is_built_with() { # NAME=VALUE
    rm -rf "$work/probe" && mkdir "$work/probe" # WAL-G compares a history file with the stored one
    echo probe >"$work/00000001.history"
    env WALG_FILE_PREFIX="$work/probe" "$1" "$walg" wal-push "$work/00000001.history" >/dev/null 2>&1
}

put_file() { on "$1" install -o postgres -m 600 /dev/stdin "$2"; } # NODE PATH

# A PGP key, and a copy of the lab's configuration for `configure` to start from.
prepare_wal_g() { # NODE...
    local node
    command -v gpg >/dev/null || skip "GnuPG is not installed"
    install -d -m 700 "$work/gnupg"
    gpg --homedir "$work/gnupg" -q --batch --gen-key <<END
%no-protection
Key-Type: RSA
Key-Length: 2048
Subkey-Type: RSA
Subkey-Length: 2048
Name-Real: archive
END
    gpg --homedir "$work/gnupg" -a --export-secret-keys >"$work/private.key"
    gpg --homedir "$work/gnupg" -a --export >"$work/public.key"
    gpgconf --homedir "$work/gnupg" --kill gpg-agent
    for node; do put_file "$node" "${pgp#* }" <"$work/private.key"; done
    on "$1" grep -v WALG_COMPRESSION_METHOD "$config" >"$work/base.yaml"
}

configure() { # 'NODE...' LINE...
    local node
    for node in $1; do
        printf '%s\n' "${@:2}" | cat "$work/base.yaml" - | put_file "$node" "$config.new"
        on "$node" mv "$config.new" "$config"
    done
}
