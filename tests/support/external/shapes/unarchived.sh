# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# The default cluster, which does not archive. All hosts have WAL-G without settings, and share the
# empty directory /srv/archive. app-01 has PostgreSQL's programs.

add_shape() { add_wal_g "$1"; }
make_client_root() { make_restoring_client "$1"; }
