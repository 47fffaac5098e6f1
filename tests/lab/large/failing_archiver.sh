#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 80 s
# An archiver that keeps failing fails the run, and a former primary's WAL is kept.
# slow_work.sh also has it without a failover.
exec tests/lab/large/slow_work.sh "$1" failing-archiver
