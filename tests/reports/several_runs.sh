#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# `ordeal report` on the directory of a profile or of repeats.
exec /usr/bin/python3 -B tests/reports/several_runs.py "$1/ordeal"
