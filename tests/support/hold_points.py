#!/usr/bin/python3
# SPDX-License-Identifier: MIT
"""Holds the agents of a lab at the points of lib/base/kill_point.h, one arrival at a time.

usage: hold_points.py PROGRAMS PATTERN NODE...

Prints "ready". For each point whose name matches PATTERN, it prints "NODE POINT PID", and lets that
process go on when a line arrives on stdin. It ends when stdin does.
"""
import os
import re
import select
import socket
import struct
import sys


def hold(node, connection, pattern):
    name = connection.recv(100).decode()
    if re.fullmatch(pattern, name):
        pid = struct.unpack("3i", connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[0]
        print(node, name, pid, flush=True)
        sys.stdin.readline()


def main(programs, pattern, *nodes):
    os.makedirs(f"{programs}/kill-points", exist_ok=True)
    os.chdir(f"{programs}/kill-points")
    listeners = {}
    try:
        for node in nodes:
            listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
            listener.bind(node)
            listeners[listener] = node
            listener.listen()
        print("ready", flush=True)
        while sys.stdin not in (ready := select.select([sys.stdin, *listeners], [], [])[0]):
            with ready[0].accept()[0] as connection:
                hold(listeners[ready[0]], connection, pattern)
    finally:
        for node in listeners.values():
            os.unlink(node)


main(*sys.argv[1:])
