# SPDX-License-Identifier: MIT
"""usage: guidance.py ORDEAL"""
import contextlib
import json
import os
import re
import shlex
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

ordeal = shlex.quote(sys.argv[1])
LEVELS = ["smoke", "standard", "full"]
os.environ.pop("SUDO_COMMAND", None)


def shell(command, code=0):
    done = subprocess.run(command, shell=True, capture_output=True, text=True)
    assert done.returncode == code, done
    return done


def piped(words):
    return shell(f"{ordeal} {words}").stdout


def on_terminal(words, columns):
    master, slave = os.openpty()
    shown = b""
    with subprocess.Popen(f"stty cols {columns} && {ordeal} {words}", shell=True, stdin=slave, stdout=slave):
        os.close(slave)
        with contextlib.suppress(OSError):
            while chunk := os.read(master, 4096):
                shown += chunk
    os.close(master)
    return shown.decode().replace("\r", "")


def find(pattern, text):
    return re.findall(pattern, text, re.M)


def groups(text, row):
    return {block.split("\n")[0]: find(row, block) for block in text.split("\n\n") if find(row, block)}


def test_help():
    row = r"^  ([a-z][a-z-]*(?: [a-z]+)?)  "
    assert find(row, piped("--help")) == ["lab up", "init", "deploy", "doctor", "plan", "run", "certify",
                                          "halt", "recover", "undeploy", "lab down", "verify"]
    assert "--url" not in piped("run --help") and "help --all run" in piped("run --help")
    assert "help --all" not in piped("deploy --help") and "--member" in piped("watch --help")
    assert piped("help run --all") == piped("help --all run")
    tasks = groups(piped("help --all"), row)
    commands = sum(tasks.values(), [])
    assert commands[:8] == ["lab up", "init", "deploy", "doctor", "scenarios", "plan", "run", "certify"]
    assert all(len(names) <= 7 and not task.startswith((" ", "usage")) for task, names in tasks.items())
    completion = dict(find(r'^    "(.*) "\*\)\n +options="(.*)--help"', piped("--completion")))
    page, markdown = piped("--manual").replace("\\", ""), piped("--manual=markdown")
    assert find(r"^\.SH COMMANDS TO (.*)", page) == [task.upper() for task in tasks]
    assert find(r"^## (.*)", markdown.lower())[:-1] == [task.lower() for task in tasks]
    assert find(r"^### ordeal (.*)", markdown) == commands == list(completion)
    assert all(len(find(r"(?<!\\)\|", row)) == 3 for row in find(r"^\|.*", markdown))
    assert "neither man nor markdown" in shell(f"{ordeal} --manual=pdf", 64).stderr

    option, listed = r"(?:-\w, )?(--[a-z-]+)", []
    for command in commands:
        grouped = groups(piped(f"help --all {command}"), "^  " + option)
        options = sum(grouped.values(), [])
        assert sorted(options) == sorted(completion[command].split()), command
        assert all(len(names) <= 8 for names in grouped.values()), grouped
        listed += options
    assert find(r"^\.B " + option, page) == find(r"^\| `" + option, markdown) == listed


def test_reference():
    for kind in piped("schema").split():
        keys = piped(f"schema {kind} --keys")
        assert not find(r"^ *[a-z-]+ *(?:required\.)? *(?:\(.*\))?$", re.sub(r"\n {26}", " ", keys)), kind
    assert find(r"^    rate +share of the earlier commit rate", piped("schema topology --keys"))
    assert find(r"^fsync: error, refuses a run\n  when +fsync is off", piped("doctor --rules"))
    assert "the topology promises a p99" in piped("checks latency")
    assert "MUST\n  FAIL" in piped("scenarios archive-lies")
    for words in "doctor --rules", "schema scenario --keys", "faults node.erase", "checks integrity":
        assert max(map(len, piped(words).split("\n"))) <= 100, words


def test_scenarios():
    files = {path.stem: "ordeal/profile-1" in path.read_text() for path in Path("scenarios").glob("*.yaml")}
    verbose = piped("scenarios -v")
    assert on_terminal("scenarios -v", 80) == verbose
    assert sorted(find(r"^[a-z][a-z0-9-]*", verbose)) == sorted(files)
    for name in "demo", "demo-loopback", "memory-ramp-short", "archive-lies":
        del files[name]
    long = piped("scenarios")
    names = find(r"^[a-z][a-z0-9-]*", long)
    assert sorted(names) == sorted(files) and find(r"^[A-Z]+ ", long) == ["PROFILE ", "SCENARIO "]
    assert names[:3] == LEVELS and [files[name] for name in names] == sorted(files.values(), reverse=True)
    for columns in 40, 80, 100:
        levels, topics, scenarios, _ = on_terminal("scenarios", columns).split("\n\n")
        assert find(r"^  (\S+)", levels) == LEVELS
        assert sorted(LEVELS + find(r"^  (\S+)", topics) + scenarios.split()[2:]) == sorted(files)


def test_full_contains_the_other_levels():
    smoke, standard, full = (set(find(r"^[a-z][a-z0-9-]*", piped(f"scenarios {level}"))) - {level} for level in LEVELS)
    assert smoke and standard and smoke | standard <= full, (smoke | standard) - full


def test_widths():
    for columns in 80, 100:
        for words in "--help", "run --help", "scenarios":
            assert max(map(len, on_terminal(words, columns).splitlines())) <= columns, words


def next_of(command, code=0):
    done = shell(command, code)
    last = done.stderr.splitlines()[-1]
    assert last.startswith("Next: ") and "Next" not in done.stdout, done
    return last[len("Next: "):]


def test_next_commands(closed_port):
    issue = next_of(f'{ordeal} pki init "Bob\'s keys"')
    assert "orchestrator" in shell(next_of(issue)).stdout
    sudo = "sudo " if os.geteuid() == 0 else ""
    assert next_of(f"SUDO_COMMAND='/usr/bin/ordeal pki issue' {issue}") == sudo + next_of(issue)
    assert next_of(f"SUDO_COMMAND=/bin/bash {issue}") == next_of(issue)
    assert "Next" not in shell(f"{issue} --days 0", 64).stderr
    assert "could not write to stdout" in shell(f"! {issue} >/dev/full").stderr

    Path("my site.yaml").write_text("""
schema: ordeal/topology-1
name: unreachable
control: { ca: pki/ca.crt, certificate: pki/orchestrator.crt, key: pki/orchestrator.key }
database: { version: 15, data: /nowhere, bin: /nowhere, superuser: { user: a }, workload: { user: b } }
endpoint: { hosts: [n1] }
nodes:
  - { name: n1, address: 127.0.0.1, agent-port: %d, roles: [database] }
  - { name: c1, address: 127.0.0.2, agent-port: %d, roles: [client] }
""" % (closed_port, closed_port))
    doctor = next_of(f"{ordeal} pki init pki -t 'my site.yaml'")
    os.remove("pki/ca.crt")  # an error that doctor finds without waiting for the agents
    assert doctor == f"{ordeal} doctor -t 'my site.yaml'" == next_of(doctor, 4)
    done = shell(f"{doctor} --json", 4)
    assert json.loads(done.stdout)["findings"] and "Next" not in done.stderr


test_help()
test_reference()
test_scenarios()
test_full_contains_the_other_levels()
test_widths()
with tempfile.TemporaryDirectory() as work, socket.socket() as n1, socket.socket() as c1:
    n1.bind(("127.0.0.1", 0))
    c1.bind(("127.0.0.2", n1.getsockname()[1]))
    os.chdir(work)
    test_next_commands(n1.getsockname()[1])
