#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# tier: fast
# Every kind of input file in `ordeal validate`, and in an independent validator of JSON schemas.
set -euo pipefail
exec /usr/bin/python3 "$(dirname "$0")/input_files.py" "$1/ordeal"
