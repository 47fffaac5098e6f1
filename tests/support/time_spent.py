# SPDX-License-Identifier: MIT
"""usage: time_spent.py RUN PHASE [LOG]

The phases of the longest outage add up, and include PHASE. Its redo agrees with the first one
in LOG, if the server logs that time (PostgreSQL 14 and later).
"""
import json
import re
import sys

with open(f"{sys.argv[1]}/result.json") as file:
    outage = max(json.load(file)["failover"]["incidents"], key=lambda one: one["outage_ms"])
ms = outage["time_spent"]["ms"]
print(outage["outage_ms"], outage["time_spent"])
assert abs(sum(ms.values()) - outage["outage_ms"]) < 1
assert ms["unattributed"] <= max(1000, 0.15 * outage["outage_ms"])
assert ms[sys.argv[2]] > 0
for path in sys.argv[3:]:
    with open(path) as file:
        logged = [1000 * float(s) for s in re.findall(r"redo done at .* elapsed: ([\d.]+) s", file.read())]
    print("redo in the log:", logged)
    assert not logged or abs(ms["redo"] - logged[0]) <= max(1000, 0.1 * logged[0])
