#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# Each mutant of the checks still stands in its file, exactly once: the list is true to the code.
tests/mutation/run --match | grep -v '^matches'
[ "${PIPESTATUS[0]}" -eq 0 ]
