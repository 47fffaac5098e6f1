#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 290 s
# limit: 1800 s
# On a bare Debian root with only make, `make install` is enough to run the main job without the
# source tree.
. tests/support/lab.sh "$1" "t-clone-$$"
. tests/support/bare_host.sh

host_up
expect 0 in_host apt-get install -y --no-install-recommends make
clone

# A staged installation changes nothing on the host, and names what is missing.
expect 2 in_clone install DESTDIR=/root/stage
says 'cannot be built without .* libpq'
expect 2 in_clone install DEPS=no
[ ! -e "$host/usr/bin/gcc" ] || fail "packages were installed"

expect 0 in_clone install OPTIMISE='-O0 -g0'
rm -r "$host/root/clone"
main_job

clone
expect 0 in_clone uninstall
[ -z "$(left_in_host usr/local)" ] || fail "left: $(left_in_host usr/local)"
