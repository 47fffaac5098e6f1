# SPDX-License-Identifier: MIT
"""terminal.py ANSWER... -- COMMAND...

Runs the command on a terminal, types the next answer whenever the output ends in a prompt for a
secret, and prints all that the terminal shows. Exits as the command, or with 99 if the prompts and
answers differ in number or the command leaves echo off.

For other dialogs, import the class Terminal.
"""
import os
import pty
import re
import signal
import sys
import termios
import threading


class Terminal:
    """A command on a pseudo-terminal. Leaving a `with` block kills it if it is still running."""

    def __init__(self, command):
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            os.execv(command[0], command)
        self.shown, self.seen, self.closed, self.code = b"", 0, False, None
        self.changed = threading.Condition()
        threading.Thread(target=self.read, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        if self.code is None:
            os.kill(self.pid, signal.SIGKILL)
            self.wait()
        if failure is not None:
            print(self.text())

    def read(self):
        while not self.closed:
            try:
                chunk = os.read(self.fd, 4096)
            except OSError:  # the command has closed the terminal
                chunk = b""
            with self.changed:
                self.shown += chunk
                self.closed = not chunk
                self.changed.notify_all()

    def until(self, condition, seconds=None):
        """The value of the condition, once it holds or the terminal is closed."""
        with self.changed:
            self.changed.wait_for(lambda: condition() or self.closed, seconds)
            return condition()

    def text(self):
        return self.shown.decode(errors="replace")

    def echoes(self):
        return termios.tcgetattr(self.fd)[3] & termios.ECHO

    def type(self, keys):
        os.write(self.fd, keys.encode())

    def expect(self, pattern, seconds=90):
        """Waits for the pattern behind what was expected last, and returns its first group."""
        found = self.until(lambda: re.compile(pattern.encode()).search(self.shown, self.seen), seconds)
        assert found, f"not shown: {pattern}"
        self.seen = found.end()
        return found[1].decode() if found.groups() else None

    def wait(self):
        """The exit code, as a shell gives it."""
        self.until(lambda: False)
        code = os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])
        self.code = code if code >= 0 else 128 - code
        return self.code


def asks_for_secret(terminal):
    return (len(terminal.shown) > terminal.seen and terminal.shown.endswith(b": ")
            and not terminal.echoes())


def main():
    split = sys.argv.index("--")
    answers, terminal = sys.argv[1:split], Terminal(sys.argv[split + 1:])
    while terminal.until(lambda: asks_for_secret(terminal)):
        if not answers:
            print(terminal.text())
            return 99
        terminal.seen = len(terminal.shown)
        terminal.type(answers.pop(0) + "\n")
    print(terminal.text())
    echoes, code = terminal.echoes(), terminal.wait()
    return 99 if answers or not echoes else code


if __name__ == "__main__":
    sys.exit(main())
