#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: soak
# takes: 180 s
# alone: it compares measured times
# A variant of other_managers.sh: with the managers' default timing, an independent client sees the same outages.
exec tests/url/other_managers.sh "$1" timed
