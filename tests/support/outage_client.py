# SPDX-License-Identifier: MIT
"""A client that shares no code with Ordeal: a new connection and one commit every 50 ms.

usage: outage_client.py CONNINFO STOP_FILE [total|each]

When STOP_FILE exists, prints the longest time between two acknowledged commits in milliseconds,
or with `total` the sum of those that exceed a second. With `each`, it prints the time of day of
each acknowledged commit instead, in seconds.
"""
import asyncio
import os
import sys
import time

import psycopg

INTERVAL_S = 0.05
TIMEOUT_S = 1.0  # that of Ordeal's probe: attempts that wait longer can end an outage earlier


async def commit(conninfo, acknowledged):
    try:
        connection = await asyncio.wait_for(
            psycopg.AsyncConnection.connect(conninfo, autocommit=True), TIMEOUT_S)
        async with connection:
            await connection.execute("INSERT INTO independent DEFAULT VALUES")
            acknowledged.append(time.monotonic())
    except (psycopg.Error, asyncio.TimeoutError):
        pass


async def main(conninfo, stop_file, mode=None):
    acknowledged, attempts = [], set()
    due = time.monotonic()
    while not os.path.exists(stop_file):
        attempt = asyncio.create_task(commit(conninfo, acknowledged))
        attempts.add(attempt)
        attempt.add_done_callback(attempts.discard)
        due += INTERVAL_S
        await asyncio.sleep(due - time.monotonic())
    gaps = [b - a for a, b in zip(acknowledged, acknowledged[1:])]
    if mode == "each":
        offset = time.time() - time.monotonic()
        print(*(at + offset for at in acknowledged), sep="\n", flush=True)
    else:
        print(round(1000 * (sum(gap for gap in gaps if gap > 1) if mode else max(gaps))), flush=True)
    os._exit(0)  # attempts that hang on a lost node would never end


asyncio.run(main(*sys.argv[1:]))
