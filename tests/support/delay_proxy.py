# SPDX-License-Identifier: MIT
"""delay_proxy.py PORT SERVER_PORT MS: a TCP proxy on 127.0.0.1 that delays each direction."""
import asyncio
import contextlib
import sys

port, server_port, delay = int(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3]) / 1000


async def forward(reader, writer):
    later = asyncio.get_running_loop().call_later
    with contextlib.suppress(OSError):
        while data := await reader.read(65536):
            later(delay, writer.write, data)
    await asyncio.sleep(delay)
    writer.close()


async def serve(from_client, to_client):
    await asyncio.sleep(2 * delay)  # the TCP handshake
    from_server, to_server = await asyncio.open_connection("127.0.0.1", server_port)
    await asyncio.gather(forward(from_client, to_server), forward(from_server, to_client))


async def main():
    await (await asyncio.start_server(serve, "127.0.0.1", port)).serve_forever()


asyncio.run(main())
