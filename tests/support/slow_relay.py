#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Relays TCP connections, and limits what each one uploads, as distant object storage does.

usage: slow_relay.py ADDRESS PORT TARGET_PORT BYTES_PER_SECOND
"""

import asyncio
import contextlib
import sys

ADDRESS = sys.argv[1]
PORT, TARGET_PORT, RATE = map(int, sys.argv[2:])


async def copy(reader, writer, rate):
    with contextlib.suppress(OSError), contextlib.closing(writer):
        while data := await reader.read(65536):
            await asyncio.sleep(len(data) / rate)
            writer.write(data)
            await writer.drain()


async def relay(reader, writer):
    answers, requests = await asyncio.open_connection(ADDRESS, TARGET_PORT)
    await asyncio.gather(copy(reader, requests, RATE), copy(answers, writer, float("inf")))


async def main():
    server = await asyncio.start_server(relay, ADDRESS, PORT)
    await server.serve_forever()


asyncio.run(main())
