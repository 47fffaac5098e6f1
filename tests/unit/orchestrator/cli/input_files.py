# SPDX-License-Identifier: MIT
"""See input_files.sh."""
import glob
import json
import pathlib
import subprocess
import sys
import tempfile

import jsonschema
import yaml

POLICY = "schema: ordeal/policy-1\ntarget: yes\nprotected: [/srv/archive]\n"
NODE = "  - { name: n1, system: 'https://192.0.2.7/redfish/v1/Systems/1', user: u, password-file: /p }\n"
REDFISH = "schema: ordeal/redfish-1\nnodes:\n" + NODE
TOPOLOGY = """schema: ordeal/topology-1
name: Staging_1.eu
control: { ca: ca.crt, certificate: o.crt, key: o.key }
x-node: &node { roles: [database], zone: DC_1.a }
database:
  version: 15
  data: /data/
  superuser: { user: a, database: null }
  workload: { user: w }
nodes:
  - { <<: *node, name: PG_1.db, address: pg1.db.example }
  - { name: c1, address: 192.0.2.9, roles: client }
"""
SCENARIO = """schema: ordeal/scenario-1
title: A kill
method:
  - { fault: process.kill, target: PG_1.db, with: { process: postmaster } }
checks: { durability: }
"""
LAB = pathlib.Path("topologies/lab-quorum.yaml").read_text()
SHIPPED = sorted(glob.glob("scenarios/*.yaml") + glob.glob("topologies/lab-*.yaml"))

ACCEPTED = [
    POLICY, REDFISH, TOPOLOGY, SCENARIO,
    POLICY.replace("yes", "True"),
    POLICY.replace("/srv/archive", "/srv/my archive, '/srv/a,b'"),
    POLICY + "faults: []\n",
    POLICY + "allow: []\n",
    POLICY + "allow:\n  - log: /a.log\n  - service: [/bin/a, start]\n",
    POLICY + "faults: null\n",
    LAB.replace("768MiB", "768MB").replace("max_connections:", "TimeZone: UTC\n    max_connections:"),
    LAB.replace("name: n1, zone: a", "name: PG_1.db, zone: DC_1"),
    LAB.replace("[database]", "[Database]") + "archive: { tool: pgBackRest, storage: Files }\n",
    TOPOLOGY + "promise: { durability: Quorum }\nha: { manager: Patroni }\n",
    SCENARIO.replace("PG_1.db", "{ role: Primary }, expect: { failover: Any, writes: Stall }"),
    POLICY.replace("[/srv/archive]", "\n#  - /srv/archive"),
]
REFUSED = [
    (POLICY.replace("[/srv/archive]", entry), "protected: [/srv/archive, /srv/backup]")
    for entry in ("/srv/a, /srv/b", "/srv/a,/srv/b", "/srv/a /srv/b", "/srv/a:/srv/b", "[/srv/*]",
                  "'/srv/{a,b}'", "|\n  /srv/a\n  /srv/b", "/srv/a|/srv/b", "/srv/my\\ archive")
] + [
    (POLICY.replace("archive", "archive" + character), "invisible character")
    for character in ("\u00a0", "\u200b", "\u202f", "\u2060")
] + [
    (POLICY + "allow:\n#  - log: /a.log\n", "allow has no entries"),
    (POLICY + "allow: yes\n", "allow must be a list"),
    (POLICY + "allow: [/bin/a]\n", "an entry has one key"),
    (POLICY + "allow: [pasword-file: /a]\n", "password-file"),
    (POLICY + "allow: [service: [[a]]]\n", "a text or a list of texts"),
    (POLICY + "production:\n", "production has no value"),
    (TOPOLOGY + "protected:\n", "unknown key protected"),
    (SCENARIO.replace("process: ", "process:"), "put a space after the colon"),
    (POLICY + "faults:\n#  - process.kill\n", "faults has no entries"),
    (REDFISH + NODE, "node n1 is already defined on line 3"),
    (REDFISH.replace(NODE, "  []\n"), "at least one node"),
    (LAB.replace("name: n1", "name: n-1").replace("name: n2", "name: N_1"), "same slot name"),
    (TOPOLOGY.replace("schema: ordeal/topology-1\n", ""), "ordeal/topology-1"),
    (TOPOLOGY.replace("topology-1", "topology-2"), "unknown schema ordeal/topology-2"),
]
# What an editor must underline.
MISFITS = [
    SCENARIO.replace("process.kill", "process.kil"),
    SCENARIO.replace("process: postmaster", "proces: postmaster"),
    SCENARIO.replace("durability", "durabilty"),
    TOPOLOGY.replace("version", "verison"),
    TOPOLOGY.replace("roles: client", "roles: clent"),
    LAB.replace("system: 1GiB", "sytem: 1GiB"),
    POLICY.replace("yes", "perhaps"),
    REDFISH.replace("user: u, ", ""),
]


class Loader(yaml.SafeLoader):
    """YAML 1.2, as in editors: the keys `on` and `off` are text."""


Loader.add_constructor("tag:yaml.org,2002:bool",
                       lambda _, node: {"true": True, "false": False}.get(node.value.lower(), node.value))


def ordeal(*words, text=None):
    done = subprocess.run([sys.argv[1], *words], input=text, text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT)
    return done.returncode, done.stdout


def expect(result, code, part):
    assert result[0] == code and part in result[1], (result, code, part)


def misfit(text):
    file = yaml.load(text, Loader)
    return jsonschema.exceptions.best_match(validators[file["schema"]].iter_errors(file))


validators = {}
for kind in ordeal("schema")[1].split():
    schema = json.loads(ordeal("schema", kind)[1])
    jsonschema.Draft7Validator.check_schema(schema)
    validators[schema["title"]] = jsonschema.Draft7Validator(schema)
assert len(validators) == 6, validators
expect(ordeal("schema", "topolgy"), 64, "unknown kind")

# Standard input is a pipe, which can be read only once.
for text in ACCEPTED:
    expect(ordeal("validate", "/dev/stdin", text=text), 0, "valid")
for text, part in REFUSED:
    expect(ordeal("validate", "/dev/stdin", text=text), 4, part)
expect(ordeal("validate", *SHIPPED), 0, "lab-patroni.yaml: valid")
with tempfile.NamedTemporaryFile("w") as topology:
    print(TOPOLOGY, file=topology, flush=True)
    words = "validate", "-t", topology.name, "/dev/stdin"
    expect(ordeal(*words, text=SCENARIO), 0, "valid")
    expect(ordeal(*words, text=SCENARIO.replace("PG_1.db", "n7")), 4, "n7")

for text in ACCEPTED + [pathlib.Path(path).read_text() for path in SHIPPED]:
    assert misfit(text) is None, (text, misfit(text).message)
for text in MISFITS:
    assert misfit(text) is not None, text
