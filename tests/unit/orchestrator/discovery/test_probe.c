/* SPDX-License-Identifier: MIT */
/* tier: fast */
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "lib/data/list.h"
#include "lib/os/process.h"
#include "orchestrator/discovery/probe.h"
#include "tests/support/commands.h"
#include "tests/support/suite.h"

static struct arena *arena;
static char folder[64];

static void setup(void)
{
    arena = arena_new();
    snprintf(folder, sizeof folder, "/tmp/ordeal-probe-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(folder));
    must_shell("cd %s && mkdir bin wal-g && cp /bin/true bin/wal-g && cp /bin/true bin/pgbackrest",
               folder);
}

static void teardown(void)
{
    must_shell("rm -rf %s", folder);
    arena_free(arena);
}

/* "@" stands for the test's directory. */
static const char *here(const char *text)
{
    struct texts parts = texts_split(arena, text, "@");

    return texts_join(arena, parts, folder);
}

static void put(const char *path, const char *text)
{
    FILE *file = fopen(here(path), "w");

    ck_assert_ptr_nonnull(file);
    fputs(here(text), file);
    fclose(file);
}

static struct found_host probed(const char *const *argv, const char *input)
{
    const char *env[] = {here("PATH=@/bin:/usr/bin:/bin:/usr/sbin"), NULL};
    OWNED_RESULT struct process_result result = {0};
    struct found_host host = {0};
    struct error err;
    enum status status = process_run(
        &(struct process_spec){.argv = argv, .env = env, .input = input, .timeout_ms = 10000},
        &result, &err);

    ck_assert_msg(status == STATUS_OK, "%s", err.message);
    ck_assert_ptr_null(strstr(buffer_text(&result.output), "hidden"));
    probe_read(arena, buffer_text(&result.output), &host);
    return host;
}

/* On a host of its own, after the commands `before`. */
static struct found_host probed_alone(const char *before, enum probe probe)
{
    const char *script =
        arena_printf(arena, "ip link set lo up\n%s\n%s", here(before), probe_script(arena, probe));

    return probed((const char *[]){"unshare", "-npf", "--mount-proc", "sh", "-euc", script, NULL},
                  NULL);
}

static struct found_archiver archiver_of(const char *command)
{
    const char *argv[] = {"sh", "-euc", probe_script(arena, PROBE_ARCHIVE), "sh", "nobody", NULL};

    return probed(argv, here(command)).archiver;
}

START_TEST(finds_wal_g_and_its_repository)
{
    put("@/w.json", "{\"AWS_SECRET_ACCESS_KEY\": \"hidden\", \"WALG_FILE_PREFIX\": \"/my repo\"}");
    struct found_archiver found =
        archiver_of("cd @/wal-g && wal-g --config '@/w.json' wal-push \"%p\" 2>&1");

    ck_assert_str_eq(found.tool, "wal-g");
    ck_assert_str_eq(found.program, here("@/bin/wal-g"));
    ck_assert_str_eq(found.config, here("@/w.json"));
    ck_assert_str_eq(found.repository, "/my repo");
    ck_assert_uint_eq(found.obstacles.count, 0);
}
END_TEST

START_TEST(finds_the_directory_that_wal_g_uses)
{
    put("@/w.yaml", "wale_file_prefix: file://localhost/repo # NFS\nWALG_STORAGE_PREFIX: shop\n"
                    "WALG_FAILOVER_STORAGES:\n  second:\n    WALG_FILE_PREFIX: /other\n");
    ck_assert_str_eq(archiver_of("wal-g --config @/w.yaml wal-push %p").repository, "/repo/shop");
    put("@/w.json", "{\n  \"WALG_S3_PREFIX\": \"s3://b\",\n"
                    "  \"WALG_FAILOVER_STORAGES\": {\"x\": {\"WALG_FILE_PREFIX\": \"/other\"}}}");
    ck_assert_ptr_null(archiver_of("wal-g --config @/w.json wal-push %p").repository);
}
END_TEST

START_TEST(a_variable_names_the_file_unless_an_option_does)
{
    static const char *const commands[] = {
        "WALG_CONFIG_PATH=@/new.json wal-g wal-push %p", "@/push %p",
        "envdir @/env wal-g wal-push %p",
        "WALG_CONFIG_PATH=@/old.json wal-g --config @/new.json wal-push %p"};

    put("@/new.json", "{\"AWS_SECRET_ACCESS_KEY\": \"hidden\", \"WALG_FILE_PREFIX\": \"/new\"}");
    put("@/old.json", "{\"WALG_FILE_PREFIX\": \"/old\"}");
    put("@/push", "#!/bin/sh\nexport WALG_CONFIG_PATH=@/new.json\nwal-g wal-push \"$1\"\n");
    must_shell("cd %s; chmod +x push; cp /bin/true bin/envdir; mkdir env;"
               "echo $PWD/new.json >env/WALG_CONFIG_PATH",
               folder);
    for (size_t i = 0; i < countof(commands); i++) {
        struct found_archiver found = archiver_of(commands[i]);

        ck_assert_pstr_eq(found.config, here("@/new.json"));
        ck_assert_pstr_eq(found.repository, "/new");
        ck_assert_uint_eq(found.obstacles.count, 0);
        /* A prefix would keep Ordeal from reading where the store is. */
        ck_assert((found.prefix.count > 0) == (strstr(commands[i], "envdir") != NULL));
    }
    struct found_archiver lost = archiver_of("WALG_CONFIG_PATH=@/absent wal-g wal-push %p");
    ck_assert(texts_has(lost.obstacles, "config"));
}
END_TEST

START_TEST(finds_the_settings_in_a_containers_environment)
{
    const char *argv[] = {"env",
                          "-i",
                          here("PATH=@/bin:/usr/bin:/bin"),
                          "WALG_FILE_PREFIX=/repo",
                          "AWS_SECRET_ACCESS_KEY=hidden\nAWS_hidden=",
                          "sh",
                          "-euc",
                          probe_script(arena, PROBE_ARCHIVE),
                          NULL};
    struct found_archiver found = probed(argv, "wal-g wal-push %p").archiver;

    ck_assert_str_eq(found.repository, "/repo");
    ck_assert_str_eq(found.inherited, "AWS_SECRET_ACCESS_KEY, WALG_FILE_PREFIX");
    ck_assert(texts_has(found.needed, "~postgres/.walg.json"));
    ck_assert_uint_eq(found.obstacles.count + found.prefix.count, 0);
}
END_TEST

START_TEST(reads_a_wrapper_without_running_it)
{
    put("@/p.conf", "[global]\n#repo1-host=old\nrepo1-path = /repo\nrepo1-cipher-pass=hidden\n");
    put("@/push", "#!/bin/sh\n# wal-g was here\ntouch @/ran\n"
                  "exec @/bin/pgbackrest --config=@/p.conf --stanza shop archive-push \"$1\"\n");
    must_shell("chmod +x %s/push", folder);
    struct found_archiver found = archiver_of("@/push %p");

    ck_assert_str_eq(found.tool, "pgbackrest");
    ck_assert_str_eq(found.stanza, "shop");
    ck_assert_str_eq(found.wrapper, here("@/push"));
    ck_assert_str_eq(found.repository, "/repo");
    ck_assert_uint_eq(found.obstacles.count, 0);
    must_shell("test ! -e %s/ran", folder);
}
END_TEST

/* The archiver prints its secret, which each of the other files can supply. */
static void put_environments(void)
{
    must_shell(
        "cd %s && mkdir env && touch bin/envdir && chmod +x bin/envdir && ln bin/envdir bin/chpst",
        folder);
    put("@/bin/envdir",
        "#!/bin/sh\n[ $1 != -e ] || shift\ncd $1; shift; exec env $(grep . * | tr : =) $*");
    put("@/bin/wal-g", "#!/bin/sh\nprintenv AWS_SECRET_KEY\n");
    put("@/env/AWS_SECRET_KEY", "hidden\n");
    put("@/env/WALG_FILE_PREFIX", "/repo\n");
    put("@/my env", "echo hello\nexport AWS_SECRET_KEY=hidden WALG_FILE_PREFIX='/repo'\n");
    put("@/vars", "AWS_SECRET_KEY=hidden\nWALG_FILE_PREFIX=/repo\n");
    put("@/exports",
        "#!/bin/bash\nK=$(echo hidden) # it's K=old\nW=\"wal-g --turbo\"\nX=$(touch @/ran)\n"
        "which wal-g || exit\necho wal-g $1\nexport "
        "AWS_SECRET_KEY=\"${K}\"\nWALG_FILE_PREFIX=/repo \\\n $W wal-push $1\n");
    put("@/sources",
        "#!/bin/sh\nD=${D:-@}\nif [ -f $D/vars ]; then . $D/vars; fi\nexec wal-g $*\n");
}

START_TEST(the_prefix_gives_the_archiver_its_environment)
{
    static const char *const commands[] = {
        "envdir @/env @/bin/wal-g wal-push %p",
        "timeout 60 nice -n 5 chpst -e @/env wal-g wal-push %p >>/log 2>&1",
        ". '@/my env' && wal-g wal-push %p",
        "/bin/bash -ec 'source \"@/my env\"; wal-g wal-push %p'",
        "env $(grep -v '^#' @/vars | xargs) wal-g wal-push %p",
        "envdir @/env sh -c \"cd .; env WALG_LOG_LEVEL=DEVEL wal-g wal-push \\\"%p\\\"\"",
        "@/exports %p",
        "sh @/sources wal-push %p"};

    put_environments();
    for (size_t i = 0; i < countof(commands); i++) {
        struct found_archiver found = archiver_of(commands[i]);
        OWNED_RESULT struct process_result result = {0};

        ck_assert_msg(found.obstacles.count == 0 && found.config == NULL &&
                          text_equals(found.repository, "/repo"),
                      "%s", commands[i]);
        LIST_ADD(arena, found.prefix, found.program);
        const struct process_spec spec = {.argv = found.prefix.items, .timeout_ms = 10000};
        ck_assert_int_eq(process_run(&spec, &result, NULL), STATUS_OK);
        ck_assert_str_eq(buffer_text(&result.output), "hidden\n");
    }
    must_shell("test ! -e %s/ran", folder);
}
END_TEST

START_TEST(names_what_no_prefix_can_supply)
{
    static const char *const cases[][2] = {
        {"AWS_SECRET_ACCESS_KEY=hidden wal-g wal-push %p", "secret"},
        {"pgbackrest --repo1-cipher-pass hidden archive-push %p", "secret"},
        {"envdir $UNKNOWN wal-g wal-push %p", "environment"},
        {"wal-g wal-push %p", "config"}};

    for (size_t i = 0; i < countof(cases); i++) {
        struct found_archiver found = archiver_of(cases[i][0]);

        ck_assert_str_eq(texts_at(found.obstacles, 0), cases[i][1]);
    }
    put("@/computes", "#!/bin/sh\neval $(keys)\nexec wal-g $*\n");
    ck_assert_str_eq(archiver_of("@/computes wal-push %p").program, here("@/computes"));
    ck_assert_ptr_null(archiver_of("test ! -f /a/%f && cp %p /a/%f").tool);
}
END_TEST

/* The probe sees a /sys in which the test's file system is a logical volume on a mirror. */
START_TEST(follows_lvm_and_raid_to_the_disks)
{
    struct stat info;

    ck_assert_int_eq(stat(folder, &info), 0);
    must_shell(
        "cd %s && mkdir -p pg_wal sys/dev/block sys/d/dm-0/slaves sys/d/md0/slaves &&"
        " cd sys/d && ln -s ../../d/dm-0 ../dev/block/%u:%u && ln -s ../../md0 dm-0/slaves &&"
        " for d in nvme0n1 nvme1n1; do mkdir -p $d/p1 $d/device && touch $d/p1/partition &&"
        " echo 'Fast SSD   ' >$d/device/model && echo 'E1  ' >$d/device/firmware_rev &&"
        " ln -s ../../$d/p1 md0/slaves/${d}p1; done",
        folder, major(info.st_dev), minor(info.st_dev));
    const char *script =
        arena_printf(arena, "mount --bind \"$1/sys\" /sys\n%s", probe_script(arena, PROBE_STORAGE));
    const char *argv[] = {"unshare", "--mount", "sh",    "-euc",        script,
                          "sh",      folder,    "/proc", here("@/a/b"), NULL};
    struct found_host host = probed(argv, NULL);

    ck_assert_str_eq(texts_join(arena, host.data.disks, "; "),
                     "nvme0n1: Fast SSD, firmware E1; nvme1n1: Fast SSD, firmware E1");
    ck_assert_str_eq(host.wal.file_system, host.data.file_system);
    ck_assert_str_eq(host.data.shared_with, here("@/a/b"));
}
END_TEST

START_TEST(tells_added_addresses_from_the_first)
{
    struct found_host host = probed_alone(
        "for a in 9/24 5/24 6/32; do ip address add 10.0.0.$a dev lo; done", PROBE_HOST);

    ck_assert_str_eq(texts_join(arena, host.added, " "), "10.0.0.6 10.0.0.5");
}
END_TEST

START_TEST(asks_the_consul_agent_for_its_servers)
{
    must_shell("mkdir -p %s/v1/status", folder);
    put("@/v1/status/peers", "[\"10.0.0.1:8300\",\"[fd00::2]:8300\"]");
    struct found_host host =
        probed_alone("python3 -m http.server -b 127.0.0.1 -d @ 8500 >/dev/null 2>&1 &\n"
                     "until ss -ltn | grep -q :8500; do sleep 0.05; done\n"
                     "set -- consul http://127.0.0.1:8500 '' '' ''",
                     PROBE_DCS);

    ck_assert_str_eq(texts_join(arena, host.dcs_servers, " "), "10.0.0.1 fd00::2");
}
END_TEST

START_TEST(tells_wal_e_from_its_directory)
{
    must_shell("cd %s && mkdir wal-e && cp /bin/true bin/envdir", folder);
    struct found_archiver found = archiver_of("envdir \"@/wal-e\" wal-e wal-push \"%p\"");

    ck_assert(found.tool == NULL && texts_has(found.obstacles, "wal-e"));
    ck_assert_uint_eq(archiver_of("cp %p @/wal-e").obstacles.count, 0);
}
END_TEST

START_TEST(protects_the_storage_of_a_container_engine)
{
    must_shell("mkdir -p %s/volumes/pg/_data/pg_data", folder);
    struct found_host host = probed_alone("set -- @/volumes/pg/_data/pg_data", PROBE_STORAGE);

    ck_assert_pstr_eq(host.data.shared_with, here("@/volumes"));
    host = probed_alone("set -- @/volumes/pg/_data; mount -t tmpfs none $1", PROBE_STORAGE);
    ck_assert_ptr_null(host.data.shared_with);
}
END_TEST

TEST_MAIN("probe", 20, setup, teardown, finds_wal_g_and_its_repository,
          finds_the_directory_that_wal_g_uses, reads_a_wrapper_without_running_it,
          a_variable_names_the_file_unless_an_option_does,
          finds_the_settings_in_a_containers_environment,
          the_prefix_gives_the_archiver_its_environment, names_what_no_prefix_can_supply,
          follows_lvm_and_raid_to_the_disks, tells_added_addresses_from_the_first,
          asks_the_consul_agent_for_its_servers, tells_wal_e_from_its_directory,
          protects_the_storage_of_a_container_engine)
