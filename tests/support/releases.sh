# SPDX-License-Identifier: MIT
# shellcheck shell=bash disable=SC2154
# For tests against earlier releases, which are built from the history; sourced after lab.sh.

build_release() { # COMMIT: into $work/COMMIT; sets $released, its orchestrator
    git cat-file -e "$1" 2>/dev/null || skip "this clone does not have the commit $1"
    chmod a+x "$work"
    mkdir "$work/$1"
    git archive "$1" | tar -xC "$work/$1"
    sed -i "s/version: 15/version: $pg_version/" "$work/$1"/topologies/lab-*.yaml
    expect 0 env -u CI -u MAKEFLAGS make -sC "$work/$1" -j"$(nproc)" OPTIMISE=-O0 HARDENING=-fPIE
    # shellcheck disable=SC2034 # for the tests
    released=$work/$1/build/ordeal
}
