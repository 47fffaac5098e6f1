# SPDX-License-Identifier: MIT
"""question.py ORDEAL, in the directory of a loopback cluster that has profile.yaml."""
import glob
import subprocess
import sys

from terminal import Terminal

QUESTION = r"Inject these faults into loopback\? \[y/N\] "
INCOMPLETE, ABORTED, REFUSED = 2, 3, 4


def certify(directory, *options):
    return [sys.argv[1], "certify", "-t", "topology.yaml", "--profile", "profile.yaml", "-o", directory, *options]


def has_run(directory):
    return bool(glob.glob(f"{directory}/runs/*/journal.ndjson"))


for keys, code in [("n\n", REFUSED), ("\n", REFUSED), ("\x04", REFUSED), ("\x03", ABORTED), ("y\n", INCOMPLETE)]:
    with Terminal(certify("asked")) as terminal:
        terminal.expect("will erase +no member's data")
        terminal.expect(QUESTION)
        assert not has_run("asked"), "a run has begun before the answer"
        terminal.type(keys)
        assert terminal.wait() == code, keys
        assert has_run("asked") == (keys == "y\n"), keys

# Nothing is left to run; --yes; and a question that nobody would see.
for command in [certify("asked"), certify("yes", "--yes"), ["/bin/sh", "-c", '"$@" 2>errors', "sh", *certify("log")]]:
    with Terminal(command) as terminal:
        assert terminal.until(lambda: "[y/N]" in terminal.text() or terminal.closed, 90)
        assert "[y/N]" not in terminal.text() and terminal.wait() == INCOMPLETE, command
assert has_run("yes") and has_run("log")

piped = subprocess.run(certify("piped"), input="n\n", capture_output=True, text=True)
assert piped.returncode == INCOMPLETE and has_run("piped"), piped.stderr
assert "will erase" in piped.stderr and "[y/N]" not in piped.stderr, piped.stderr
