# SPDX-License-Identifier: MIT
"""Reads a running Patroni's configuration with Patroni's own code, and calls its REST API.

patroni.sh starts it with the arguments PID DATA ACTION [ARGUMENT...] and the process's environment
on descriptor 3. It exits with 10 if DATA is not that Patroni's data directory.
"""
import base64
import contextlib
import http.client
import ipaddress
import json
import logging
import os
import pwd
import re
import shlex
import signal
import socket
import ssl
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Dict, Iterator, List, Optional, Tuple

REMOVED = "[removed]"
SECRET_KEY = re.compile(r"(passw(or)?d|secret|secret_?\w*key|token|^auth|^auth_data|_headers)$", re.I)
SECRET_VALUE = re.compile(r"""((?:passw(?:or)?d|_pass|secret|token|_key)\w*\s*=\s*)('[^']*'|"[^"]*"|\S+)""",
                          re.I)
URL_PASSWORD = re.compile(r"(://[^/:@\s]*:)[^@\s]+(?=@)")
HBA_KEYS = ("pg_hba", "pg_hba_primary", "pg_hba_replica", "pg_hba_standby_leader")
ROLES = ("primary", "replica")
TIMEOUT_S = 20
# As a patch, it writes nothing, but reads the DCS instead of a cache and starts Patroni's next cycle.
NO_CHANGE = {"ordeal_no_such_key": None}
LOGIN_TIMEOUT_S = 5
DENIED_REWIND_FUNCTIONS = """
    SELECT string_agg(name, ', ') FROM unnest(ARRAY[
        'pg_ls_dir(text, boolean, boolean)', 'pg_stat_file(text, boolean)', 'pg_read_binary_file(text)',
        'pg_read_binary_file(text, bigint, bigint, boolean)']) AS name
    WHERE NOT has_function_privilege(name, 'EXECUTE')"""


def without_secrets(value: Any, key: str = "") -> Any:
    if value and SECRET_KEY.search(key):
        return REMOVED
    if hasattr(value, "items"):
        return {str(name): without_secrets(item, str(name)) for name, item in value.items()}
    if isinstance(value, (list, tuple)):
        return [without_secrets(item) for item in value]
    if isinstance(value, str):
        return URL_PASSWORD.sub(r"\1" + REMOVED, SECRET_VALUE.sub(r"\1" + REMOVED, value))
    return value


def split_at_nul(data: bytes) -> List[str]:
    return [os.fsdecode(word) for word in data.split(b"\0") if word]


class Patroni:
    """Takes over the process's environment, directory and module path."""

    def __init__(self, pid: int) -> None:
        self.pid = pid
        with open(3, "rb") as environment, open(f"/proc/{pid}/cmdline", "rb") as command:
            os.environ.update(word.split("=", 1) for word in split_at_nul(environment.read())
                              if "=" in word[1:])
            words = split_at_nul(command.read())
        try:
            os.chdir(f"/proc/{pid}/cwd")
        except OSError:
            pass  # started in a directory that its user cannot enter, so its paths are absolute
        program, *paths = [word for word in words[1:] if not word.startswith("-")]
        self.program = None if "-m" in words else os.path.abspath(program)
        self.path = os.path.abspath(paths[0]) if paths else None
        sys.path[0] = os.path.dirname(os.path.realpath(self.program)) if self.program else ""

    def load(self) -> None:
        from patroni.config import Config
        self.config = Config(self.path or "")

    def manages(self, data: str) -> bool:
        return os.path.realpath(data) == os.path.realpath(self.config["postgresql"]["data_dir"])

    def files(self) -> List[str]:
        if not self.path or not os.path.isdir(self.path):
            return [self.path] if self.path else []
        paths = [os.path.join(self.path, name) for name in sorted(os.listdir(self.path))]
        return [path for path in paths if path.endswith((".yml", ".yaml")) and os.path.isfile(path)]

    def section(self, role: str) -> Dict[str, Any]:
        """The section postgresql in that role. Before Patroni 5, it is the same in all roles."""
        if not hasattr(self.config, "build_effective_postgresql_configuration"):
            return self.config["postgresql"]
        from patroni.postgresql.misc import PostgresqlRole
        return self.config.build_effective_postgresql_configuration(PostgresqlRole(role))

    def role(self) -> str:
        signal_file = os.path.join(self.config["postgresql"]["data_dir"], "standby.signal")
        return "replica" if os.path.exists(signal_file) else "primary"


def is_local(family: int, address: str) -> bool:
    try:
        with socket.socket(family) as probe:
            probe.bind((address, 0))
        return True
    except OSError:
        return False


def local_addresses(hosts: List[str]) -> List[Tuple[int, str]]:
    found = []
    for host in hosts:
        try:
            found += [(entry[0], entry[4][0]) for entry in socket.getaddrinfo(host.strip("[]"), None)]
        except OSError:
            continue
    return [entry for entry in dict.fromkeys(found) if is_local(*entry)]


def routes(api: Dict[str, Any]) -> Iterator[Tuple[str, str]]:
    """Pairs of this host's addresses, to and from. An allowlist may admit only some sources."""
    listen = api["listen"].rpartition(":")[0]
    own = [api.get("connect_address", "").rpartition(":")[0], "127.0.0.1", "::1"]
    allowed = [str(entry).partition("/")[0] for entry in api.get("allowlist") or []]
    wildcard = listen in ("", "*", "0.0.0.0", "::", "[::]")
    for family, target in local_addresses(own if wildcard else [listen]):
        yield target, target
        yield from ((target, source) for other, source in local_addresses(own + allowed)
                    if other == family and source != target)


def tls_context(config: Any) -> ssl.SSLContext:
    """The connection stays on this host, whose certificate need not name the address used."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    if config["restapi"].get("verify_client") in ("optional", "required"):
        section = config["ctl"] if (config.get("ctl") or {}).get("certfile") else config["restapi"]
        context.load_cert_chain(section["certfile"], section.get("keyfile"),
                                section.get("keyfile_password") or "")
    return context


def exchange(config: Any, route: Tuple[str, str], method: str, path: str,
             body: Optional[str]) -> Tuple[int, str]:
    api = config["restapi"]
    options = {"port": int(api["listen"].rpartition(":")[2]), "timeout": TIMEOUT_S,
               "source_address": (route[1], 0)}
    connection = (http.client.HTTPSConnection(route[0], context=tls_context(config), **options)
                  if api.get("certfile") else http.client.HTTPConnection(route[0], **options))
    headers = {"Authorization": b"Basic " + base64.b64encode(api["auth"].encode())} \
        if api.get("auth") else {}
    connection.request(method, path, body, headers)
    response = connection.getresponse()
    return response.status, response.read().decode(errors="replace")


def call(patroni: Patroni, method: str, path: str, body: Optional[str]) -> Tuple[int, Any]:
    answer, failure = None, "it listens on no address of this host"
    for route in routes(patroni.config["restapi"]):
        try:
            answer = exchange(patroni.config, route, method, path, body)
        except socket.timeout:
            sys.exit(f"Patroni's REST API did not answer {method} {path} within {TIMEOUT_S} s")
        except (OSError, http.client.HTTPException) as error:
            failure = str(error)
        if answer and answer[0] != 403:
            break
    if not answer:
        sys.exit(f"could not reach Patroni's REST API: {failure}")
    try:
        return answer[0], json.loads(answer[1])
    except ValueError:
        return answer


def show(value: Any) -> None:
    print(json.dumps(without_secrets(value), default=str))


def written_hba(patroni: Patroni, role: str) -> List[str]:
    """What Patroni writes to pg_hba.conf in that role. Without any rules, it leaves the file alone."""
    section = patroni.section(role)
    directory = os.path.abspath(section.get("config_dir") or section["data_dir"])
    hba_file = os.path.join(directory, section["parameters"].get("hba_file") or "pg_hba.conf")
    return (section.get("pg_hba") or []) if hba_file == os.path.join(directory, "pg_hba.conf") else []


def hba_place(patroni: Patroni, key: str) -> str:
    """Where that list is kept: "dcs", "environment", or the last file that sets it."""
    import yaml
    if key not in patroni.config._local_configuration.get("postgresql", {}):
        return "dcs"
    for path in reversed(patroni.files()):
        with open(path) as file:
            if key in (yaml.safe_load(file).get("postgresql") or {}):
                return path
    return "environment"


def hba_places(patroni: Patroni) -> List[str]:
    if not any(written_hba(patroni, role) for role in ROLES):
        return []
    return sorted({hba_place(patroni, key) for key in HBA_KEYS if patroni.config["postgresql"].get(key)})


def primary_hba(patroni: Patroni) -> Dict[str, str]:
    """The key and the kind of place of the rules that a primary has."""
    key = "pg_hba" if patroni.section("primary").get("pg_hba") == patroni.config["postgresql"].get("pg_hba") \
        else "pg_hba_primary"
    place = hba_place(patroni, key) if written_hba(patroni, "primary") else "file"
    return {"hba_key": key, "hba_source": "local" if os.path.isabs(place) else place}


def describe(patroni: Patroni) -> None:
    from patroni.version import __version__
    show({"pid": patroni.pid, "version": __version__,
          "program": patroni.program, "python": sys.executable, "config_path": patroni.path,
          "config_files": patroni.files(), "hba_places": hba_places(patroni),
          "hba_written": bool(written_hba(patroni, patroni.role())),
          "hba_by_role": [written_hba(patroni, role) for role in ROLES],
          "local": patroni.config._local_configuration, "config": patroni.config.copy()})


def hba_row(words: List[str]) -> List[str]:
    """In the spelling of pg_hba_file_rules, which has a mask for each numeric address."""
    with contextlib.suppress(ValueError, IndexError):
        count = 1 if "/" in words[3] else 2
        address = ipaddress.ip_interface("/".join(words[3:3 + count]))
        words = words[:3] + [f"{address.ip}/{address.netmask}"] + words[3 + count:]
    count = 4 if words[0] == "local" else 5
    shown = [word for word in words[count:] if re.match("(map|clientcert|clientname)=", word)]
    return [" ".join(words[:count] + shown), " ".join(word for word in words[count:] if word not in shown)]


def file_rows(key: str, lines: List[str]) -> List[List[str]]:
    """Each line as the part that may be shown, and the part that may hold a secret."""
    rows = []
    for line in lines:
        words = [word.replace('"', "") for word in re.findall(r'''#.*|(?:"[^"]*"|,\s*|[^\s#])+''', str(line))]
        words = [re.sub(r",\s+", ",", word) for word in words if not word.startswith("#")]
        count = 3 if key == "pg_ident" else 1
        if words:
            rows.append(hba_row(words) if key == "pg_hba" else [" ".join(words[:count]), " ".join(words[count:])])
    return rows


def roles(patroni: Patroni) -> None:
    """What depends on the role, with its secrets, for the agent alone. See faults/manager.h."""
    sections = [patroni.section(role) for role in ROLES]
    settings = [{name.lower(): str(value) for name, value in section["parameters"].items() if value is not None}
                for section in sections]
    # In synchronous mode, Patroni replaces this one.
    names = {name for name, _ in settings[0].items() ^ settings[1].items()} - {"synchronous_standby_names"}
    files = {}
    for key in ("pg_hba", "pg_ident", "pg_hosts"):
        primary, replica = (written_hba(patroni, role) if key == "pg_hba" else section.get(key) or []
                            for role, section in zip(ROLES, sections))
        if primary != replica:  # in a role without a list, the file stays as the other role has left it
            files[key + ".conf"] = {"primary": file_rows(key, primary or replica),
                                    "standby": file_rows(key, replica or primary)}
    print(json.dumps({"settings": {name: {"primary": settings[0].get(name), "standby": settings[1].get(name)}
                                   for name in names}, "files": files}))


def request(patroni: Patroni, method: str, path: str) -> None:
    status, body = call(patroni, method, path, sys.stdin.read() or None)
    show({"status": status, "body": body})


def superuser(patroni: Patroni) -> None:
    """For local_sql.sh, which keeps these lines to itself."""
    login = patroni.config["postgresql"]["authentication"].get("superuser", {})
    print(login.get("username") or pwd.getpwuid(os.getuid()).pw_name)
    for key in ("password", "sslcert", "sslkey", "sslrootcert"):
        print(login.get(key) or "")


def api_password(patroni: Patroni) -> None:
    password = patroni.config["restapi"].get("auth", "").partition(":")[2]
    if not password:
        sys.exit("Patroni's configuration has no password for its REST API")
    print(password, end="")


def patch_config(patroni: Patroni, change: Dict[str, Any]) -> Dict[str, Any]:
    status, body = call(patroni, "PATCH", "/config", json.dumps(change))
    if status != 200:
        sys.exit(f"Patroni's REST API answered PATCH /config with {status} {http.client.responses.get(status, '')}")
    return body


def set_hba(patroni: Patroni) -> None:
    """Replaces the marked rules in each list of the dynamic configuration. It never creates one."""
    wanted = json.load(sys.stdin)
    section = patch_config(patroni, NO_CHANGE).get("postgresql") or {}
    lists = {key: wanted["rules"] + [rule for rule in section[key] if not str(rule).rstrip().endswith(wanted["mark"])]
             for key in HBA_KEYS if section.get(key)}
    if wanted["rules"] and not lists:
        sys.exit("it has no postgresql.pg_hba")
    if any(rules != section[key] for key, rules in lists.items()):
        patch_config(patroni, {"postgresql": lists})


def wake(patroni: Patroni) -> None:
    with contextlib.suppress(SystemExit):  # the next cycle starts after loop_wait anyway
        patch_config(patroni, NO_CHANGE)


def reload(patroni: Patroni) -> None:
    os.kill(patroni.pid, signal.SIGHUP)
    wake(patroni)


def refusal(error: Exception) -> str:
    """The reason alone. libpq reports each attempt, the one with TLS first."""
    fatal = re.search(r"FATAL: +(.*)", str(error))
    return fatal.group(1) if fatal else re.sub(r".*port \d+ failed: ", "", str(error).partition("\n")[0])


def try_login(member: Dict[str, Any], login: Dict[str, Any]) -> Dict[str, Any]:
    from patroni import psycopg
    try:
        with contextlib.closing(psycopg.connect(
                host=member["host"], port=member.get("port", 5432), connect_timeout=LOGIN_TIMEOUT_S,
                application_name="ordeal", options=f"-c statement_timeout={LOGIN_TIMEOUT_S}s",
                **login)) as connection:
            cursor = connection.cursor()
            cursor.execute(DENIED_REWIND_FUNCTIONS)
            return {"member": member["name"], "error": None, "denied": cursor.fetchone()[0]}
    except psycopg.Error as error:
        return {"member": member["name"], "error": refusal(error), "denied": None}


def try_replication(member: Dict[str, Any], login: Dict[str, Any]) -> Dict[str, Any]:
    """libpq gives no SQLSTATE for a refused login, so the text says whether the server is only slow or full."""
    from patroni import psycopg
    try:
        psycopg.connect(host=member["host"], port=member.get("port", 5432), connect_timeout=LOGIN_TIMEOUT_S,
                        application_name="ordeal", **{**login, "replication": 1}).close()
        return {"node": member["name"], "error": None, "refused": False}
    except psycopg.Error as error:
        passing = re.search("timeout expired|max_wal_senders|too many|the database system is", refusal(error))
        return {"node": member["name"], "error": refusal(error), "refused": not passing}


def login_of(section: Dict[str, Any], entry: str) -> Dict[str, Any]:
    login = {key: value for key, value in section["authentication"].get(entry, {}).items() if value is not None}
    login.update(user=login.pop("username", None) or os.getenv("PGUSER") or pwd.getpwuid(os.getuid()).pw_name,
                 dbname=section.get("database", "postgres"))
    return login


def other_members(patroni: Patroni) -> List[Dict[str, Any]]:
    status, cluster = call(patroni, "GET", "/cluster", None)
    if status != 200:
        sys.exit(f"Patroni's REST API answered GET /cluster with {status}")
    return [member for member in cluster["members"]
            if member["name"] != patroni.config["name"] and "host" in member]


def missing_copiers(section: Dict[str, Any]) -> List[str]:
    """The programs of create_replica_methods, if there is no other way and all of them are gone."""
    methods = section.get("create_replica_methods") or section.get("create_replica_method") or []
    programs = [(shlex.split((section.get(name) or {}).get("command", name)) or [name])[0]
                if name != "basebackup" else name for name in methods]
    return programs if all(os.path.isabs(path) and not os.access(path, os.X_OK) for path in programs) else []


def control_words(patroni: Patroni) -> List[str]:
    beside = os.path.join(os.path.dirname(patroni.program or "/"), "patronictl")
    return [beside if os.access(beside, os.X_OK) else "patronictl", *(["-c", patroni.path] if patroni.path else [])]


def own_keys(patroni: Patroni) -> List[str]:
    """The member's own file and the sections of a role override the cluster's postgresql section."""
    local = patroni.config._local_configuration.get("postgresql") or {}
    sections = [local.get("parameters"), patroni.config["postgresql"].get("parameters_primary"),
                patroni.config["postgresql"].get("parameters_replica")]
    return sorted({f"postgresql.{key}" for key in local} | {str(key) for one in sections for key in one or {}})


def watchdog_margin(patroni: Patroni) -> int:
    """With -1, the watchdog gets half of ttl, which leaves room for any advised loop_wait."""
    section = patroni.config.get("watchdog") or {}
    is_off = str(section.get("mode")).lower() in ("off", "false", "disable", "disabled")
    return 0 if is_off else max(int(section.get("safety_margin", 5)), 0)


def rewind_logins(patroni: Patroni) -> None:
    """Logs in as Patroni does for a rewind and for streaming. Only Patroni says where the password is sent."""
    section = patroni.config["postgresql"]
    entry = "rewind" if "rewind" in section["authentication"] else "superuser"
    login, streaming = login_of(section, entry), login_of(section, "replication")
    with ThreadPoolExecutor() as pool:
        logins = list(pool.map(
            lambda member: {**try_login(member, login), "replication": try_replication(member, streaming)},
            other_members(patroni)))
    show({"entry": entry, "user": login["user"], "database": login["dbname"], "logins": logins,
          "credential": next((key for key in ("password", "sslcert") if login.get(key)), "none"),
          **primary_hba(patroni), "use_pg_rewind": bool(section.get("use_pg_rewind")),
          "missing_copiers": missing_copiers(section), "control": control_words(patroni),
          "own_keys": own_keys(patroni), "watchdog_margin_s": watchdog_margin(patroni),
          "rebuilds": bool(section.get("remove_data_directory_on_diverged_timelines"))})


ACTIONS = {"describe": describe, "request": request, "superuser": superuser, "api-password": api_password,
           "set-hba": set_hba, "wake": wake, "reload": reload, "rewind-logins": rewind_logins, "roles": roles}


def load(pid: int) -> Patroni:
    """A parser's message may quote a line with a password, so only its position is reported."""
    try:
        patroni = Patroni(pid)
        patroni.load()
        return patroni
    except (OSError, ImportError) as error:
        reason = str(error)
    except Exception as error:
        mark = getattr(error, "problem_mark", None)
        reason = f"invalid YAML in {mark.name}, line {mark.line + 1}" if mark else type(error).__name__
    sys.exit(f"could not read the configuration of Patroni (pid {pid}): {reason}")


def main(pid: str, data: str, action: str, *arguments: str) -> None:
    logging.disable(logging.CRITICAL)
    patroni = load(int(pid))
    if not patroni.manages(data):
        sys.exit(10)
    ACTIONS[action](patroni, *arguments)


main(*sys.argv[1:])
