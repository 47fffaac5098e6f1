# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154,SC2034
# The default cluster in the layout of PGDG's RPMs: programs in /usr/pgsql-N, data in
# /var/lib/pgsql/N/data, and the server's log in log/ there. The programs are this machine's. The
# files of the package postgresqlN-contrib are missing, until the action `contrib HOST` installs them.
prefix=/usr/pgsql-$pg_version
bin=$prefix/bin
home=/var/lib/pgsql
data=$home/$pg_version/data
config=$data

is_healthy() { is_synchronous; }

# Debian's programs find their libraries relative to themselves, but their shared files at a fixed path.
move_postgres() { # HOST
    local share program
    share=$("$pg_bin/pg_config" --sharedir)
    in_root "$1" mkdir -p "$prefix/share"
    tar -C "${pg_bin%/bin}" -c --exclude={bitcode,'llvmjit*',pgxs} bin lib | in_root "$1" tar -xC "$prefix"
    tar -C "$share" -c --exclude=man . | in_root "$1" tar -xC "$prefix/share"
    in_root "$1" rm -rf /usr/lib/postgresql "$share" /usr/bin/pg_{config,ctlcluster,lsclusters}
    in_root "$1" ln -s "$prefix/share" "$share"
    in_root "$1" find /usr/bin -lname '*pg_wrapper' -delete
    for program in psql pg_basebackup pg_dump; do in_root "$1" ln -s "$bin/$program" /usr/bin; done
}

remove_contrib() { # HOST
    in_root "$1" env -C "$prefix" tar -c --remove-files -T - >"$root/$1/contrib.tar" < <(
        in_root "$1" env -C "$prefix" find lib share/extension bin/{oid2name,pg_amcheck,vacuumlo} -type f |
            grep -vE 'plpgsql|pgoutput|libpqwalreceiver|dict_snowball|_and_|sjis2004'
    )
}

do_contrib() { on_host "$1" tar -xC "$prefix" <"$root/$1/contrib.tar"; }

add_shape() { # HOST
    move_postgres "$1"
    remove_contrib "$1"
    in_root "$1" sed -i "/^postgres:/s|/var/lib/postgresql|$home|" /etc/passwd
    in_root "$1" tee -a "$prefix/share/postgresql.conf.sample" >/dev/null <<'CONF'
logging_collector = on
log_directory = 'log'
log_filename = 'postgresql-%a.log'
log_rotation_size = 0
log_truncate_on_rotation = on
CONF
}
