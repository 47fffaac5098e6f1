#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Relays TCP connections, and limits what each one uploads, as distant object storage does.

usage: slow_relay.py ADDRESS PORT TARGET_PORT BYTES_PER_SECOND
"""

import asyncio
import contextlib
import sys
import time

ADDRESS = sys.argv[1]
PORT, TARGET_PORT, RATE = map(int, sys.argv[2:])


async def copy(reader, writer, rate):
    due = 0
    with contextlib.suppress(OSError), contextlib.closing(writer):
        while data := await reader.read(65536):
            # A late wakeup is made up for, or the rate would fall with the host's load.
            due = max(due, time.monotonic() - 0.1) + len(data) / rate
            await asyncio.sleep(due - time.monotonic())
            writer.write(data)
            await writer.drain()


async def relay(reader, writer):
    answers, requests = await asyncio.open_connection(ADDRESS, TARGET_PORT)
    await asyncio.gather(copy(reader, requests, RATE), copy(answers, writer, float("inf")))


async def main():
    server = await asyncio.start_server(relay, ADDRESS, PORT)
    await server.serve_forever()


asyncio.run(main())
