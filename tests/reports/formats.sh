#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# `ordeal report --baseline`, and markup in the formats other than HTML.
exec /usr/bin/python3 -B tests/reports/formats.py "$1/ordeal"
