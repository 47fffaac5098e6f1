# SPDX-License-Identifier: MIT
"""terminal.py ANSWER... -- COMMAND...

Runs the command on a terminal, types the next answer whenever the output ends in a prompt, and
prints all that the terminal shows. Exits as the command, or with 99 if the prompts and answers
differ in number or the command leaves echo off.
"""
import os
import pty
import sys
import termios

split = sys.argv.index("--")
answers, command = sys.argv[1:split], sys.argv[split + 1:]
child, terminal = pty.fork()
if child == 0:
    os.execv(command[0], command)
shown = b""
try:
    while chunk := os.read(terminal, 4096):
        shown += chunk
        if shown.endswith(b": ") and not termios.tcgetattr(terminal)[3] & termios.ECHO:
            if not answers:
                print(shown.decode())
                sys.exit(99)
            os.write(terminal, answers.pop(0).encode() + b"\n")
except OSError:  # the command has closed the terminal
    pass
print(shown.decode())
echoes = termios.tcgetattr(terminal)[3] & termios.ECHO
code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
sys.exit(99 if answers or not echoes else code if code >= 0 else 128 - code)
