# SPDX-License-Identifier: MIT
"""A run of 30 minutes on five database nodes, with noisy samples and logs of the largest size."""
import datetime
import json
import os
import random
import re
import string
import subprocess

NODES = ["n1", "n2", "n3", "c1", "p1"]
SPIKE_MIB, SPIKE_SAMPLE = 7000, 4321  # of PostgreSQL's memory on n3, for 100 ms
START = datetime.datetime(2026, 12, 26, 12)


def build(bench, work):
    """The benchmark's run has this length at 1.116 million commits."""
    subprocess.run([bench, "--keep", "1.116"], env=os.environ | {"TMPDIR": str(work)}, check=True)
    run, = (journal.parent for journal in work.glob("*/journal.ndjson"))
    random.seed(1)
    make_all_databases(run)
    for node in NODES:
        add_noise(run, node)
        for source in "postgresql", "patroni", "kernel":
            write_log(run / "logs" / f"{node}-{source}.log")
    return run


def make_all_databases(run):
    first, *rest = (run / "journal.ndjson").read_text().splitlines(keepends=True)
    start = json.loads(first) | {"wall": f"{START.isoformat()}.000Z"}
    for node in start["topology"]["nodes"]:
        node["roles"] = sorted({"database", *node["roles"]})
    (run / "journal.ndjson").write_text(json.dumps(start) + "\n" + "".join(rest))
    for node in NODES[3:]:
        for stream in "kernel", "postgres":
            text = (run / f"samples/n3-{stream}.ndjson").read_text().replace('"node":"n3"', f'"node":"{node}"')
            (run / f"samples/{node}-{stream}.ndjson").write_text(  # these nodes' clocks are 3000 s behind
                re.sub(r'(?m)^{"t":(\d+)', lambda t: f'{{"t":{int(t[1]) - 3000 * 10**9}', text))


def add_noise(run, node):
    for stream in "kernel", "postgres":
        path = run / f"samples/{node}-{stream}.ndjson"
        lines = re.sub(r'("(?:available|swap_free|current|multixacts|waiting|backend)":\[?)(\d+)',
                       lambda found: f"{found[1]}{int(int(found[2]) * random.uniform(0.5, 1)) + random.randrange(200)}",
                       path.read_text()).splitlines(keepends=True)
        stalled = 0
        for i, line in enumerate(lines):
            stalled += random.randrange(90000)
            lines[i] = re.sub(r'("(?:memory|io)":\[)\d+', rf"\g<1>{stalled}", line)
        if (node, stream) == ("n3", "kernel"):
            lines[SPIKE_SAMPLE] = re.sub(r'"current":\d+', f'"current":{SPIKE_MIB << 20}', lines[SPIKE_SAMPLE])
        path.write_text("".join(lines))


def write_log(path):
    """4 MiB of lines that all differ."""
    path.parent.mkdir(exist_ok=True)
    with open(path, "w") as log:
        for i in range(30000):
            words = "".join(random.choices(string.ascii_lowercase + '   <"', k=105))
            log.write(f"{START + datetime.timedelta(seconds=i * 0.06 + 0.001)} UTC LOG:  {words}\n")
