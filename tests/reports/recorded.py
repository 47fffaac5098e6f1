# SPDX-License-Identifier: MIT
"""Directories of runs for the tests of reports, made from tests/fixtures/runs."""
import json
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path


def unpack(name, run):
    run.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=run.parent) as work, \
            tarfile.open(f"tests/fixtures/runs/{name}.tar.xz") as tar:
        tar.extractall(work)
        Path(work, name).rename(run)
    return run


def report(directory, exit_code, *options):
    """What `ordeal report` prints, with its errors. Exit code None: any verdict."""
    done = subprocess.run([sys.argv[1], "report", directory, *options], capture_output=True, text=True)
    assert done.returncode in (range(6) if exit_code is None else [exit_code]), \
        (done.returncode, done.stdout[:2000], done.stderr)
    return done.stdout + done.stderr


def record_runs(directory, runs, **members):
    """Writes runs.json. A run is a directory's name and its member `done`, or None."""
    listed = [{"scenario": name[3:] or "kill", "directory": name} |
              ({} if done is None else {"done": {"exit_code": 0, "interrupted": False, "seconds": 9} | done})
              for name, done in runs]
    (directory / "runs.json").write_text(json.dumps(
        {"schema": "ordeal/runs-1", "name": "nightly", "repeats": False, "exit_code": 0, "runs": listed} | members))
