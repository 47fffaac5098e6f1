#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# scripts/install-packages on a host without apt, and with a name that another package provides.
. tests/support/lab.sh "$1" unused

expect 1 env PATH=/nonexistent DEPS= PACKAGES='postgresql libpq-dev' "$BASH" scripts/install-packages
says 'no apt'
says '^  postgresql$'
says '^  libpq-dev$'
expect 0 env PATH=/nonexistent DEPS=no PACKAGES=postgresql "$BASH" scripts/install-packages

as_nobody() { setpriv --reuid nobody env DEPS= PACKAGES="$1" bash <scripts/install-packages; }
expect 0 as_nobody 'bash awk'
expect 1 as_nobody 'bash bas awk'
says "^  sudo env PACKAGES='bas' "
