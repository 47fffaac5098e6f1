/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What counts as a difference between two fingerprints, in which words, and what is natural. */
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/residue/residue.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/suite.h"

static struct topology_node nodes[] = {{.name = "n1", .application_name = "PG.One"},
                                       {.name = "db-2"}};
static struct topology topology;
static struct arena *arena;
static json_t *before, *after, *primary; /* primary: what was known of the cluster before */

static void setup(void)
{
    topology = (struct topology){.nodes = nodes, .node_count = 2};
    topology.database.port = 5432;
    topology.database.data = "/data";
    topology.database.bin = "/bin";
    topology.database.superuser.user = "admin";
    arena = arena_new();
    before = json_object();
    after = json_object();
    primary = before;
}

static void teardown(void)
{
    json_decref(before);
    json_decref(after);
    arena_free(arena);
}

static json_t *section(json_t *of, const char *name)
{
    if (json_object_get(of, name) == NULL)
        json_object_set_new(of, name, json_object());
    return json_object_get(of, name);
}

/* An item as JSON: put(before, "swaps", "/x", "{...}"). The other side gets the section, too. */
static void put(json_t *to, const char *name, const char *key, const char *text)
{
    json_t *item = json_loads(text, JSON_DECODE_ANY, NULL);

    ck_assert_msg(item != NULL, "%s", text);
    section(before, name);
    section(after, name);
    json_object_set_new(section(to, name), key, item);
}

static json_t *found_by(const json_t *known, const char *manager)
{
    const struct residue_question question = {.before = known,
                                              .after = after,
                                              .cluster_before = primary,
                                              .topology = &topology,
                                              .manager = ha_find(manager)};

    return residue_differences(&question);
}

static void expect_none(void)
{
    OWNED_JSON json_t *found = found_by(before, "manual");
    OWNED_MEMORY char *all = json_dumps(found, JSON_INDENT(1));

    ck_assert_msg(json_array_size(found) == 0, "%s", all);
}

static void expect_in(const json_t *found, const char *text, const char *remedy)
{
    OWNED_MEMORY char *all = json_dumps(found, JSON_INDENT(1));
    const json_t *first = json_array_get(found, 0);

    ck_assert_msg(json_array_size(found) == 1, "%s", all);
    ck_assert_str_eq(residue_text(arena, first), text);
    if (remedy == NULL)
        ck_assert(json_is_null(json_object_get(first, "remedy")));
    else
        ck_assert_str_eq(json_text(first, "remedy", ""), remedy);
}

static void expect_one(const char *text, const char *remedy)
{
    OWNED_JSON json_t *found = found_by(before, "manual");

    expect_in(found, text, remedy);
}

static void expect_nothing_alone(void)
{
    OWNED_JSON json_t *found = found_by(NULL, "manual");

    ck_assert_uint_eq(json_array_size(found), 0);
}

/* ---- of the comparison itself ---- */

START_TEST(members_for_the_remedy_are_not_compared)
{
    put(before, "loops", "/x/ordeal-1.img", "{\"_device\": \"loop3\"}");
    put(after, "loops", "/x/ordeal-1.img", "{\"_device\": \"loop9\"}");
    expect_none();
}
END_TEST

START_TEST(a_section_that_cannot_be_read_any_more_is_told)
{
    section(before, "nft");
    expect_one("could not read nft after the run", NULL);
}
END_TEST

START_TEST(sections_of_a_server_that_is_silent_are_told_once)
{
    put(before, "postgres", "server", "{\"answer\": \"answers\"}");
    put(after, "postgres", "server", "{\"answer\": \"refused\"}");
    json_object_set_new(section(before, "slots"), "x", json_object());
    OWNED_JSON json_t *found = found_by(before, "manual");
    ck_assert(residue_is_blind(found));
    expect_one("could not check PostgreSQL: refused", NULL);
}
END_TEST

START_TEST(no_section_of_a_primary_may_vanish_or_change_its_type)
{
    static const char *const names[] = {
        "postgres",     "settings",      "file_settings", "slots",    "replay",
        "receiver",     "role_settings", "databases",     "prepared", "subscriptions",
        "publications", "schemas",       "patroni_config"};

    put(before, "roles", "admin", "{}");
    put(after, "roles", "admin", "{}");
    for (size_t i = 0; i < countof(names); i++) {
        const char *name = names[i];

        section(before, name);
        expect_one(arena_printf(arena, "could not read %s after the run", name), NULL);
        json_object_set_new(after, name, json_array());
        expect_one(arena_printf(arena, "could not read %s after the run", name), NULL);
        json_object_set_new(after, name, json_object());
        json_object_set_new(before, name, json_string(""));
        expect_one(arena_printf(arena, "could not read %s before the run", name), NULL);
        json_object_set_new(before, name, json_object());
        expect_none();
    }
}
END_TEST

START_TEST(a_standby_need_not_report_the_cluster)
{
    section(before, "roles");
    section(before, "prepared");
    section(before, "patroni_config");
    expect_none();
}
END_TEST

START_TEST(what_is_not_in_both_looks_is_no_residue)
{
    OWNED_JSON json_t *one =
        json_pack("[{s:s, s:s, s:s}, {s:s, s:s, s:s}]", "class", "files", "change", "added", "key",
                  "/a", "class", "files", "change", "added", "key", "/b");
    OWNED_JSON json_t *other =
        json_pack("[{s:s, s:s, s:s}, {s:s, s:s, s:s}]", "class", "files", "change", "added", "key",
                  "/b", "class", "mounts", "change", "added", "key", "/a");
    OWNED_JSON json_t *common = residue_common(one, other);
    OWNED_JSON json_t *blind = residue_unknown("no answer");

    ck_assert_uint_eq(json_array_size(common), 1);
    ck_assert_str_eq(json_text(json_array_get(common, 0), "key", ""), "/b");
    ck_assert(!residue_is_blind(one));
    ck_assert(residue_is_blind(blind));
    ck_assert_str_eq(residue_text(arena, json_array_get(blind, 0)),
                     "could not check for leftovers: no answer");
}
END_TEST

START_TEST(a_volume_that_hangs_or_is_dead_is_told)
{
    put(before, "volumes", "/pg data", "{\"value\": \"answers\", \"_volume\": \"data\"}");
    put(after, "volumes", "/pg data", "{\"value\": \"takes no writes\", \"_volume\": \"data\"}");
    expect_one("volume data, /pg data: changed from answers to takes no writes",
               "fsfreeze --unfreeze '/pg data'");
    put(after, "volumes", "/pg data", "{\"value\": \"fails every access\", \"_volume\": \"data\"}");
    expect_one("volume data, /pg data: changed from answers to fails every access",
               "umount '/pg data' && mount '/pg data'");
    put(before, "volumes", "/pg data", "{\"value\": \"takes no writes\"}");
    put(after, "volumes", "/pg data", "{\"value\": \"answers\"}");
    expect_none();
}
END_TEST

/* What is of the cluster is compared with the primary of before, wherever the primary is now. */
START_TEST(the_cluster_is_compared_with_its_primary)
{
    OWNED_JSON json_t *other = json_object();

    json_object_set_new(section(other, "role_settings"), "x", json_pack("{s:s}", "name", "y"));
    json_object_set_new(section(after, "role_settings"), "x", json_pack("{s:s}", "name", "y"));
    primary = other;
    expect_none();
    primary = NULL; /* nobody knows: nothing may be called new */
    expect_none();
}
END_TEST

/* Without a state from before only what can be nobody else's counts. */
START_TEST(alone_only_what_is_surely_ours_counts)
{
    primary = NULL;
    put(after, "postgres", "server", "{\"answer\": \"refused\"}"); /* it may have been down */
    put(after, "mounts", "/var/lib/ordeal", "{\"type\": \"xfs\"}");
    put(after, "files", "/run/ordeal", "{\"kind\": \"folder\"}");
    put(after, "roles", "ordeal_admin", "{}");
    put(after, "databases", "ordeal", "{}");
    put(after, "slots", "ordeal", "{\"type\": \"physical\"}");
    put(after, "schemas", "ordeal in app", "{\"name\": \"ordeal\", \"database\": \"app\"}");
    put(after, "processes", "1 started 2", "{\"kind\": \"stopped\", \"name\": \"vi\"}");
    put(after, "frozen", "/sys/fs/cgroup/x", "{}");
    put(after, "nft", "table inet f2b", "{\"kind\": \"table\", \"table\": \"inet f2b\"}");
    expect_nothing_alone();
    put(after, "nft", "table inet ordeal_1", "{\"kind\": \"table\", \"table\": \"inet ordeal_1\"}");
    put(after, "cgroups", "/sys/fs/cgroup/x/ordeal-1", "{\"_inhabited\": false}");
    put(after, "files", "/pg/main.ordeal-new", "{\"kind\": \"folder\"}");
    put(after, "processes", "3 started 4", "{\"kind\": \"stopped\", \"name\": \"postgres\"}");
    put(after, "schemas", "ordeal in x",
        "{\"name\": \"ordeal\", \"database\": \"x\", \"_comment\": \"ordeal run 1\"}");
    put(after, "open_records", "u1", "{\"fault\": \"process.freeze\"}");
    OWNED_JSON json_t *found = found_by(NULL, "manual");
    ck_assert_uint_eq(json_array_size(found), 6);
}
END_TEST

/* ---- of the host ---- */

START_TEST(a_cleared_one_of_a_pair_comes_back_by_its_partner)
{
    put(before, "sysctls", "vm/dirty_bytes", "\"0\"");
    put(after, "sysctls", "vm/dirty_bytes", "\"65536\"");
    put(before, "sysctls", "vm/dirty_ratio", "\"20\"");
    put(after, "sysctls", "vm/dirty_ratio", "\"0\"");
    OWNED_JSON json_t *found = found_by(before, "manual");
    ck_assert_uint_eq(json_array_size(found), 2);
    for (size_t i = 0; i < 2; i++)
        ck_assert_str_eq(json_text(json_array_get(found, i), "remedy", ""),
                         "sysctl -w vm/dirty_ratio=20");
}
END_TEST

START_TEST(settings_of_devices_that_come_and_go_are_natural)
{
    put(before, "sysctls", "net/ipv4/conf/veth1/forwarding", "\"1\"");
    put(after, "sysctls", "net/ipv4/conf/veth2/forwarding", "\"1\"");
    put(after, "tc", "veth2 root", "{\"device\": \"veth2\", \"place\": \"root\"}");
    expect_none();
}
END_TEST

#define KERNELS "{\"device\": \"e0\", \"place\": \"root\", \"kind\": \"mq\", \"default\": true}"
#define PARENT(kind, own)                                                                          \
    "{\"device\": \"e0\", \"place\": \"parent :1\", \"kind\": \"" kind "\", \"default\": " own "}"

START_TEST(what_hangs_below_a_root_is_told_with_it)
{
    put(before, "tc", "e0 root", KERNELS);
    put(before, "tc", "e0 parent :1", PARENT("fq_codel", "true"));
    put(after, "tc", "e0 root",
        "{\"device\": \"e0\", \"place\": \"root\", \"kind\": \"netem\", \"default\": false}");
    put(after, "tc", "e0 parent 1:1", PARENT("pfifo", "false"));
    expect_one("queueing discipline netem at root of e0: changed from kind mq, default true to "
               "kind netem, default false",
               "tc qdisc del dev e0 root");
}
END_TEST

START_TEST(the_kernels_own_disciplines_are_natural)
{
    put(before, "tc", "e0 root", KERNELS);
    put(after, "tc", "e0 root",
        "{\"device\": \"e0\", \"place\": \"root\", \"kind\": \"fq_codel\", \"default\": true}");
    put(before, "tc", "e0 parent :1", PARENT("fq_codel", "true"));
    expect_none();
}
END_TEST

START_TEST(a_new_device_counts_only_if_it_is_ours)
{
    put(before, "tc", "e0 root", KERNELS);
    put(after, "tc", "e0 root", KERNELS);
    put(after, "tc", "veth1 root",
        "{\"device\": \"veth1\", \"place\": \"root\", \"kind\": \"netem\"}");
    put(after, "tc", "ordeal0badcafeb root",
        "{\"device\": \"ordeal0badcafeb\", \"place\": \"root\", \"kind\": \"netem\"}");
    expect_one("queueing discipline netem at root of ordeal0badcafeb: left by Ordeal",
               "ip link delete dev ordeal0badcafeb");
}
END_TEST

START_TEST(a_stopped_process_that_went_on_is_natural)
{
    put(before, "processes", "1 started 2", "{\"kind\": \"stopped\", \"name\": \"vi\"}");
    put(before, "open_records", "u", "{\"fault\": \"x\"}");
    put(before, "cgroups", "/sys/fs/cgroup/x/ordeal-1", "{}");
    put(before, "files", "/pg/main.ordeal-old", "{\"kind\": \"folder\"}");
    expect_none();
}
END_TEST

START_TEST(a_traced_process_goes_on_when_its_tracer_ends)
{
    put(after, "processes", "7 started 2",
        "{\"kind\": \"traced\", \"name\": \"postgres\", \"_pid\": 7, \"_tracer\": \"99\"}");
    expect_one("traced process postgres, pid 7: new since the start of the run, origin unknown",
               "kill 99");
}
END_TEST

START_TEST(a_fault_that_is_open_is_recovered)
{
    put(after, "open_records", "u1", "{\"fault\": \"process.freeze\"}");
    expect_one("fault process.freeze (u1) not undone: left by Ordeal", NULL);
}
END_TEST

START_TEST(limits_of_devices)
{
    put(after, "cgroup_io", "/g/io.max 8:0",
        "{\"file\": \"/g/io.max\", \"device\": \"8:0\", \"value\": \"rbps=1 wbps=max\"}");
    expect_one("limit /g/io.max 8:0: new since the start of the run, origin unknown",
               "echo '8:0 rbps=max wbps=max riops=max wiops=max' >/g/io.max");
}
END_TEST

START_TEST(a_swap_area_that_is_gone)
{
    put(before, "swaps", "/swap file",
        "{\"type\": \"file\", \"size_kib\": \"9\", \"priority\": \"5\"}");
    expect_one("swap area /swap file: removed (was type file, size_kib 9, priority 5)",
               "swapon -p 5 '/swap file'");
}
END_TEST

/* ---- after a boot ---- */

static void change(const char *name, const char *key, const char *old, const char *new)
{
    char json[512];

    for (int i = 0; i < 2; i++) {
        if ((i == 0 ? old : new) == NULL)
            continue;
        drive_quotes(i == 0 ? old : new, json);
        put(i == 0 ? before : after, name, key, json);
    }
}

#define MOUNT(type, source) "{'root': '/', 'type': '" type "', 'source': '" source "'}"
#define SWAP(size) "{'type': 'partition', 'size_kib': '" size "', 'priority': 'any'}"
#define IO(device, value) "{'file': '/g/io.max', 'device': '" device "', 'value': '" value "'}"

/* Without links to disks, as released agents report it. */
static void boot(void)
{
    json_object_set_new(before, "boot_id", json_string("a"));
    json_object_set_new(after, "boot_id", json_string("b"));
    change("sysctls", "kernel/threads-max", "'47210'", "'47208'");
    change("sysctls", "fs/fanotify/max_user_marks", "'49067'", "'49066'");
    change("cgroup_limits", "/g/pids.max", "{'value': '7081'}", "{'value': '7080'}");
    change("cgroup_limits", "/g/memory.high", "{'value': '1073741824'}", "{'value': 'max'}");
    change("cgroup_io", "/g/io.max 259:0", IO("259:0", "riops=9"), IO("259:0", "riops=7"));
    change("cgroup_io", "/g/io.max 259:1", IO("259:1", "riops=7"), IO("259:1", "riops=9"));
    change("mounts", "/data", MOUNT("xfs", "/dev/nvme0n1"), MOUNT("xfs", "/dev/nvme1n1"));
    change("mounts", "/home", MOUNT("autofs", "auto.home"), MOUNT("autofs", "auto.home"));
    change("mounts", "/home/a", MOUNT("nfs", "filer:/a"), NULL);
    change("mounts", "/sys/kernel/debug/tracing", MOUNT("tracefs", "tracefs"), NULL);
    change("swaps", "/dev/nvme1n1", SWAP("1000"), NULL);
    change("swaps", "/dev/nvme0n1", NULL, SWAP("1000"));
    change("swaps", "/dev/zram0", SWAP("3012"), SWAP("3008"));
    change("nft", "table ip f2b", "{'kind': 'table', 'table': 'ip f2b'}", NULL);
    change("settings", "huge_pages_status", "{'value': 'off'}",
           "{'value': 'on', '_context': 'internal'}");
    change("settings", "shared_buffers", "{'value': '1', '_pending': true}", "{'value': '2'}");
}

START_TEST(what_a_boot_changes_is_no_leftover)
{
    boot();
    expect_none();
}
END_TEST

START_TEST(leftovers_are_found_after_a_boot)
{
    static const char *const leftovers[][5] = {
        {"files", "/data/ordeal-1.fill", NULL, "{'kind': 'file'}", "rm -r -- /data/ordeal-1.fill"},
        {"file_settings", "fsync", NULL, "{'value': 'off', 'file': '/d/postgresql.auto.conf'}",
         "ALTER SYSTEM RESET \"fsync\""},
        {"nft", "table inet ordeal_1", NULL, "{'kind': 'table', 'table': 'inet ordeal_1'}",
         "nft delete table inet ordeal_1"},
        {"cgroup_limits", "/g/memory.max", "{'value': 'max'}", "{'value': '4096'}", "echo max >"},
        {"cgroup_limits", "/g/cpu.max", "{'value': '2000 1000'}", "{'value': '500 1000'}",
         "echo '2000 1000' >"},
        {"cgroup_io", "/g/io.max 8:0", NULL, IO("8:0", "wiops=5"), "echo '8:0 rbps=max"},
        {"mounts", "/wal", MOUNT("xfs", "/dev/nvme2n1"), NULL, "mount /wal"},
        {"swaps", "/dev/nvme3n1", (SWAP("5000")), NULL, "swapon -a"},
    };

    for (size_t i = 0; i < countof(leftovers); i++) {
        json_object_clear(before);
        json_object_clear(after);
        boot();
        change(leftovers[i][0], leftovers[i][1], leftovers[i][2], leftovers[i][3]);
        OWNED_JSON json_t *found = found_by(before, "manual");
        OWNED_MEMORY char *all = json_dumps(found, JSON_INDENT(1));
        ck_assert_msg(
            json_array_size(found) == 1 &&
                strstr(json_text(json_array_get(found, 0), "remedy", ""), leftovers[i][4]) != NULL,
            "%s: %s", leftovers[i][1], all);
    }
}
END_TEST

/* ---- of PostgreSQL ---- */

START_TEST(what_patroni_rewrites_is_natural)
{
    put(after, "slots", "pg_one", "{\"type\": \"physical\"}");
    put(after, "receiver", "source", "{\"value\": \"none\"}");
    put(after, "file_settings", "restore_command", "{\"value\": \"x\", \"file\": \"/c\"}");
    put(before, "patroni_config", "slots.cdc.type", "{\"value\": \"logical\"}");
    put(after, "patroni_config", "slots.cdc.type", "{\"value\": \"logical\"}");
    put(after, "slots", "cdc", "{\"type\": \"logical\"}");
    OWNED_JSON json_t *managed = found_by(before, "patroni"),
                      *observed = found_by(before, "observe");
    ck_assert_uint_eq(json_array_size(managed), 0);
    ck_assert_uint_eq(json_array_size(observed), 2);
}
END_TEST

START_TEST(only_a_default_recovery_target_is_natural)
{
    put(after, "file_settings", "recovery_target_lsn", "{\"value\": \"\", \"file\": \"/c\"}");
    expect_none();
    put(after, "file_settings", "recovery_target_name",
        "{\"value\": \"x\", \"file\": \"/c\", \"_patroni\": true}");
    expect_one("setting recovery_target_name in /c: new since the start of the run, origin unknown",
               NULL);
}
END_TEST

START_TEST(a_configuration_that_was_not_read_is_never_clean)
{
    json_object_set_new(before, "patroni_unknown", json_string("no DCS"));
    section(after, "patroni_config");
    expect_one("could not read Patroni's dynamic configuration before the run: no DCS", NULL);
    json_object_set_new(after, "patroni_unknown", json_string("no DCS"));
    expect_one("could not read Patroni's dynamic configuration: no DCS", NULL);
}
END_TEST

START_TEST(slots_of_members_move_with_the_primary)
{
    put(before, "slots", "db_2", "{\"type\": \"physical\"}");
    put(after, "slots", "n1", "{\"type\": \"physical\"}");
    expect_none();
    put(after, "slots", "n3",
        "{\"type\": \"physical\", \"_active\": false, \"_restart_lsn\": \"0/5\"}");
    expect_one("replication slot n3 (physical, inactive, retains WAL from 0/5): new since the "
               "start of the run, origin unknown",
               "psql -X -p 5432 -U admin -d postgres -c "
               "'SELECT pg_drop_replication_slot('\\''n3'\\'')'");
}
END_TEST

START_TEST(a_logical_slot_that_is_gone_is_made_again_in_its_database)
{
    put(before, "slots", "cdc",
        "{\"type\": \"logical\", \"plugin\": \"pgoutput\", \"database\": \"My App\"}");
    expect_one("replication slot cdc (logical): removed (was type logical, plugin pgoutput, "
               "database My App)",
               "psql -X -p 5432 -U admin -d 'My App' -c 'SELECT "
               "pg_create_logical_replication_slot('\\''cdc'\\'', '\\''pgoutput'\\'')'");
}
END_TEST

static size_t found_if_patroni_writes(const char *timeout)
{
    json_t *line = json_pack("{s:s, s:s, s:b, s:s, s:s}", "value", timeout, "file", "/c",
                             "_patroni", 1, "_type", "integer", "_unit", "ms");

    json_object_set_new(section(after, "file_settings"), "tcp_user_timeout", line);
    OWNED_JSON json_t *found = found_by(before, "patroni");
    return json_array_size(found);
}

START_TEST(patroni_may_respell_a_setting_but_not_change_it)
{
    section(before, "file_settings");
    put(before, "settings", "tcp_user_timeout", "{\"value\": \"8000\"}");
    ck_assert_uint_eq(found_if_patroni_writes("8s"), 0);
    ck_assert_uint_eq(found_if_patroni_writes("0"), 1);
    put(before, "file_settings", "tcp_user_timeout",
        "{\"value\": \"8s\", \"file\": \"/c\", \"_patroni\": true}");
    ck_assert_uint_eq(found_if_patroni_writes("8000"), 0);
    ck_assert_uint_eq(found_if_patroni_writes("0"), 1);
}
END_TEST

START_TEST(a_setting_that_only_moved)
{
    put(before, "file_settings", "work_mem",
        "{\"value\": \"8MB\", \"file\": \"/c/postgresql.conf\"}");
    put(after, "file_settings", "work_mem",
        "{\"value\": \"8MB\", \"file\": \"/c/postgresql.auto.conf\"}");
    expect_one("setting work_mem moved from /c/postgresql.conf to /c/postgresql.auto.conf: its "
               "value is still 8MB",
               "psql -X -p 5432 -U admin -d postgres -c 'ALTER SYSTEM RESET work_mem' -c 'SELECT "
               "pg_reload_conf()'");
}
END_TEST

START_TEST(another_manager_keeps_the_sync_set)
{
    put(before, "file_settings", "synchronous_standby_names",
        "{\"value\": \"n1\", \"file\": \"/c/postgresql.auto.conf\"}");
    put(after, "file_settings", "synchronous_standby_names",
        "{\"value\": \"n2\", \"file\": \"/c/postgresql.auto.conf\"}");
    OWNED_JSON json_t *found = found_by(before, "observe");
    ck_assert_uint_eq(json_array_size(found), 0);
    expect_one(
        "setting synchronous_standby_names in /c/postgresql.auto.conf: changed from n1 to n2",
        "psql -X -p 5432 -U admin -d postgres -c 'ALTER SYSTEM SET "
        "synchronous_standby_names = '\\''n1'\\''' -c 'SELECT pg_reload_conf()'");
}
END_TEST

START_TEST(a_setting_that_needs_a_restart)
{
    put(before, "settings", "max_connections", "{\"value\": \"100\"}");
    put(after, "settings", "max_connections",
        "{\"value\": \"200\", \"_context\": \"postmaster\", \"_pending\": true}");
    section(before, "file_settings");
    section(after, "file_settings");
    expect_one("setting max_connections in effect: changed from 100 to 200",
               "runuser -u $(stat -c %U /data) -- /bin/pg_ctl -D /data restart");
}
END_TEST

START_TEST(names_and_texts_are_quoted)
{
    put(after, "role_settings", "k",
        "{\"role\": \"It's \\\"me\\\"\", \"database\": \"order\", \"name\": \"my.x\"}");
    expect_one("my.x of ROLE \"It's \"\"me\"\"\" IN DATABASE \"order\": new since the start of the "
               "run, origin unknown",
               "psql -X -p 5432 -U admin -d postgres -c 'ALTER ROLE \"It'\\''s \"\"me\"\"\" IN "
               "DATABASE \"order\" RESET \"my\".\"x\"'");
    json_object_clear(section(after, "role_settings"));
    put(after, "prepared", "a\\b'c", "{\"database\": \"d\"}");
    expect_one(
        "prepared transaction a\\b'c in database d: new since the start of the run, origin unknown",
        "psql -X -p 5432 -U admin -d d -c 'ROLLBACK PREPARED E'\\''a\\\\b'\\'''\\''c'\\'''");
}
END_TEST

/* Applications make and end them; what they end is theirs. */
START_TEST(what_applications_end_is_natural)
{
    put(before, "prepared", "x", "{\"database\": \"d\"}");
    put(before, "schemas", "ordeal in d", "{\"name\": \"ordeal\", \"database\": \"d\"}");
    put(before, "publications", "p in d", "{\"name\": \"p\", \"database\": \"d\"}");
    put(before, "replay", "paused", "{}");
    expect_none();
}
END_TEST

/* The evidence of a run that died: the next one gives it another name, and leaves it. */
START_TEST(what_was_put_aside_was_there_before)
{
    put(before, "schemas", "ordeal in d",
        "{\"name\": \"ordeal\", \"database\": \"d\", \"_comment\": \"ordeal run a\"}");
    put(after, "schemas", "ordeal_7 in d",
        "{\"name\": \"ordeal_7\", \"database\": \"d\", \"_comment\": \"ordeal run a\"}");
    expect_none();
    put(after, "schemas", "ordeal_8 in d",
        "{\"name\": \"ordeal_8\", \"database\": \"d\", \"_comment\": \"ordeal run b\"}");
    expect_one("schema ordeal_8 in database d (ordeal run b): left by Ordeal",
               "psql -X -p 5432 -U admin -d d -c 'DROP SCHEMA ordeal_8 CASCADE'");
}
END_TEST

/* Commits would wait for it for ever, and nothing else says so. */
START_TEST(a_standby_that_follows_nobody_any_more)
{
    put(after, "receiver", "source", "{\"value\": \"none\"}");
    expect_one("replication disabled (primary_conninfo is empty): left by Ordeal", NULL);
    OWNED_JSON json_t *others = found_by(before, "observe");
    ck_assert_uint_eq(json_array_size(others), 1);
    ck_assert(!json_flag(json_array_get(others, 0), "ours", true));
    put(before, "receiver", "source", "{\"value\": \"none\"}");
    expect_none();
}
END_TEST

#define ID(digit) digit "123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

START_TEST(a_recreated_container_is_no_leftover)
{
    static const struct {
        const char *class, *key;
        size_t reported;
    } added[] = {
        {"mounts", "/var/lib/docker/overlay2/" ID("1") "/merged", 0},
        {"mounts", "/var/lib/docker/volumes/" ID("1") "/_data", 1},
        {"mounts", "/var/lib/docker/overlay2/" ID("1") "/merged/ordeal-1", 1},
        {"iptables", "iptables-nft nat chain NETAVARK-DN-1D8721804F16F", 0},
        {"iptables", "iptables-nft filter rule DOCKER -d 172.17.0.3/32 -j ACCEPT", 0},
        {"iptables",
         "iptables-nft nat rule POSTROUTING -s 172.17.0.3/32 -d 172.17.0.3/32 -p tcp -m tcp "
         "--dport 5432 -j MASQUERADE",
         0},
        {"iptables", "iptables-nft filter rule DOCKER-USER -j DROP", 1},
        {"iptables", "iptables-nft filter rule DOCKER -j ordeal_1", 1},
        {"cgroup_io", "/g/" ID("1") "/io.max 8:16", 1},
    };

    change("cgroup_io", "/g/" ID("0") "/io.max 8:0", IO("8:0", "riops=9"), NULL);
    change("cgroup_io", "/g/" ID("1") "/io.max 8:0", NULL, IO("8:0", "riops=9"));
    for (size_t i = 0; i < countof(added); i++) {
        change(added[i].class, added[i].key, NULL, "{}");
        OWNED_JSON json_t *found = found_by(before, "manual");
        ck_assert_msg(json_array_size(found) == added[i].reported, "%s", added[i].key);
        json_object_del(section(after, added[i].class), added[i].key);
    }
}
END_TEST

TEST_MAIN("residue", 20, setup, teardown, members_for_the_remedy_are_not_compared,
          a_section_that_cannot_be_read_any_more_is_told,
          sections_of_a_server_that_is_silent_are_told_once,
          no_section_of_a_primary_may_vanish_or_change_its_type,
          a_standby_need_not_report_the_cluster, what_is_not_in_both_looks_is_no_residue,
          the_cluster_is_compared_with_its_primary, alone_only_what_is_surely_ours_counts,
          a_volume_that_hangs_or_is_dead_is_told, a_cleared_one_of_a_pair_comes_back_by_its_partner,
          settings_of_devices_that_come_and_go_are_natural, what_hangs_below_a_root_is_told_with_it,
          the_kernels_own_disciplines_are_natural, a_new_device_counts_only_if_it_is_ours,
          a_stopped_process_that_went_on_is_natural, a_traced_process_goes_on_when_its_tracer_ends,
          a_fault_that_is_open_is_recovered, limits_of_devices, a_swap_area_that_is_gone,
          what_a_boot_changes_is_no_leftover, leftovers_are_found_after_a_boot,
          slots_of_members_move_with_the_primary,
          a_logical_slot_that_is_gone_is_made_again_in_its_database,
          patroni_may_respell_a_setting_but_not_change_it, a_setting_that_only_moved,
          another_manager_keeps_the_sync_set, a_setting_that_needs_a_restart,
          names_and_texts_are_quoted, what_applications_end_is_natural,
          what_patroni_rewrites_is_natural, only_a_default_recovery_target_is_natural,
          a_configuration_that_was_not_read_is_never_clean, what_was_put_aside_was_there_before,
          a_standby_that_follows_nobody_any_more, a_recreated_container_is_no_leftover)
