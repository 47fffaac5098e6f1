#!/bin/sh
# SPDX-License-Identifier: MIT
# As in Spilo, the setting restore_command does not show which archiver it runs.
exec wal-g wal-fetch "$1" "$2"
