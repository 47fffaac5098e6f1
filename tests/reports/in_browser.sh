#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: full
# takes: 60 s
# report.html in Chromium: zoom, hover, logs, markup in every text, and a run of 30 minutes.
PYTHONPATH=tests/support exec /usr/bin/python3 -B tests/reports/in_browser.py "$1/ordeal" \
    "$1/tests/bench/bench_evaluate"
