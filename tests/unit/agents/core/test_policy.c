/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* The policy file of a node: each rule refuses what it is for, and lets its neighbour pass. */
#include <fcntl.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agents/core/policy.h"
#include "lib/base/owned.h"
#include "tests/support/suite.h"

#define HEAD "schema: ordeal/policy-1\n"

static char folder[64], path[128];
static struct arena *arena;

static void setup(void)
{
    strcpy(folder, "/tmp/ordeal-policy-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(folder));
    snprintf(path, sizeof path, "%s/policy.yaml", folder);
    arena = arena_new();
}

static void teardown(void)
{
    char inner[128];

    arena_free(arena);
    unlink(path);
    snprintf(inner, sizeof inner, "%s/link", folder);
    unlink(inner);
    snprintf(inner, sizeof inner, "%s/kept", folder);
    rmdir(inner);
    rmdir(folder);
}

static void put(const char *text)
{
    OWNED_FD int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(write(fd, text, strlen(text)), (ssize_t) strlen(text));
}

static struct policy load(const char *text)
{
    struct policy policy = {0};
    struct error err = {0};

    if (text != NULL)
        put(text);
    ck_assert_msg(policy_load(arena, folder, &policy, &err) == STATUS_OK, "%s", err.message);
    return policy;
}

/* Refused with that text, or (NULL) allowed. */
static void expect(enum status status, const struct error *err, const char *text)
{
    ck_assert_msg((status == STATUS_OK) == (text == NULL), "'%s': %s", err->message,
                  text != NULL ? text : "was to be allowed");
    if (text == NULL)
        return;
    ck_assert_int_eq(status, STATUS_REFUSED);
    ck_assert_msg(strstr(err->message, text) != NULL, "'%s' lacks '%s'", err->message, text);
    ck_assert_str_ne(err->hint, "");
}

/* --- who may be changed, by which runs ------------------------------------------------------- */

START_TEST(only_a_target_is_changed)
{
    static const struct {
        const char *text, *refusal;
    } cases[] = {
        {NULL, "not marked as a target"},
        {HEAD, "not marked as a target"},
        {HEAD "target: no\n", "not marked as a target"},
        {HEAD "target: yes\n", NULL},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        struct policy policy = load(cases[i].text);
        struct error err = {0};

        expect(policy_allows_change(&policy, &err), &err, cases[i].refusal);
        ck_assert_int_eq(policy_allows_run(&policy, false, &err), STATUS_OK); /* it may serve */
    }
}
END_TEST

START_TEST(production_takes_two_keys)
{
    struct policy production = load(HEAD "target: yes\nproduction: yes\n");
    struct policy staging = load(HEAD "target: yes\nproduction: no\n");
    struct error err = {0};

    expect(policy_allows_run(&production, false, &err), &err, "this is a production node");
    ck_assert_ptr_nonnull(strstr(err.hint, "--production"));
    expect(policy_allows_run(&production, true, &err), &err, NULL);
    expect(policy_allows_run(&staging, false, &err), &err, NULL);
    expect(policy_allows_run(&staging, true, &err), &err, NULL);
}
END_TEST

/* --- faults ---------------------------------------------------------------------------------- */

START_TEST(faults_are_allowed_by_name_and_group)
{
    static const struct {
        const char *text, *fault, *refusal;
    } cases[] = {
        {HEAD, "process.kill", NULL},
        {HEAD "faults: [process.*]\n", "process.kill", NULL},
        {HEAD "faults: [process.*]\n", "network.partition", "does not allow network.partition"},
        {HEAD "faults: [process.kill, network.partition]\n", "network.partition", NULL},
        {HEAD "faults: [process.kill, network.partition]\n", "process.freeze",
         "does not allow process.freeze"},
        {HEAD "faults: []\n", "process.kill", "does not allow process.kill"},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        struct policy policy = load(cases[i].text);
        struct error err = {0};

        expect(policy_allows_fault(&policy, cases[i].fault, 0, NULL, &err), &err, cases[i].refusal);
    }
}
END_TEST

START_TEST(holds_have_a_longest)
{
    struct policy policy = load(HEAD "longest: 30s\n"), silent = load(HEAD);
    struct error err = {0};

    expect(policy_allows_fault(&policy, "process.freeze", 30000, NULL, &err), &err, NULL);
    expect(policy_allows_fault(&policy, "process.freeze", 30001, NULL, &err), &err,
           "process.freeze is requested for 30.001s, but this node allows at most 30s");
    expect(policy_allows_fault(&silent, "process.freeze", 3600000, NULL, &err), &err, NULL);
    expect(policy_allows_fault(&silent, "process.freeze", 3600001, NULL, &err), &err,
           "this node allows at most 1h");
}
END_TEST

static void expect_path(const struct policy *policy, const char *touched, const char *refusal)
{
    OWNED_JSON json_t *paths = json_pack("[s, s]", "/nowhere", touched);
    struct error err = {0};

    expect(policy_allows_fault(policy, "disk.fill", 0, paths, &err), &err, refusal);
}

START_TEST(protected_paths_are_not_touched)
{
    struct policy policy = load(HEAD "protected: [/srv/archive, /no/where/]\n");

    expect_path(&policy, "/srv/archive", "affects /srv/archive, but /srv/archive is protected");
    expect_path(&policy, "/srv/archive/wal", "affects /srv/archive/wal");
    expect_path(&policy, "/srv", "affects /srv, but /srv/archive is protected");
    expect_path(&policy, "/", "affects /,");
    expect_path(&policy, "/no/where", "affects /no/where");
    expect_path(&policy, "/srv/archive2", NULL);
    expect_path(&policy, "/srv/data", NULL);
    policy = load(HEAD);
    expect_path(&policy, "/", NULL);
}
END_TEST

START_TEST(a_link_hides_nothing)
{
    char kept[128], link[128], text[256];

    snprintf(kept, sizeof kept, "%s/kept", folder);
    snprintf(link, sizeof link, "%s/link", folder);
    ck_assert_int_eq(mkdir(kept, 0700), 0);
    ck_assert_int_eq(symlink(kept, link), 0);
    snprintf(text, sizeof text, HEAD "protected: [%s]\n", kept);
    struct policy policy = load(text);
    expect_path(&policy, link, "is protected");
    /* neither exists yet */
    snprintf(text, sizeof text, HEAD "protected: [%s//later/./x/../wal/]\n", link);
    policy = load(text);
    expect_path(&policy, arena_printf(arena, "%s/later/wal/1", kept), "is protected");
    expect_path(&policy, arena_printf(arena, "%s/later/x", kept), NULL);
}
END_TEST

/* --- a file that is wrong -------------------------------------------------------------------- */

static void expect_broken(const char *text)
{
    struct policy policy = {0};
    struct error err = {0};

    expect(policy_load(arena, folder, &policy, &err), &err, text);
    ck_assert_msg(strstr(err.message, "only undoing faults is allowed") != NULL, "%s", err.message);
}

START_TEST(a_slip_refuses_everything)
{
    static const struct {
        const char *text, *refusal;
    } cases[] = {
        {HEAD "targt: yes\n", "policy.yaml:2:1: unknown key targt, did you mean target"},
        {HEAD "target: perhaps\n", "policy.yaml:2:9"},
        {HEAD "longest: 30\n", "policy.yaml:2:10"},
        {HEAD "faults: [proces.*]\n", "policy.yaml:2:9: unknown fault proces.*"},
        {HEAD "faults: [process.kil]\n", "unknown fault process.kil, did you mean process.kill"},
        {HEAD "protected: [srv/archive]\n", "srv/archive is not an absolute path"},
        {"schema: ordeal/policy-2\ntarget: yes\n", "unknown schema ordeal/policy-2"},
        {"target: yes\n", "missing key schema"},
        {"", "the file is empty"},
        {"{\"policy\": 1, \"max_hold_ms\": 999}\n", "unknown key policy"},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        put(cases[i].text);
        expect_broken(cases[i].refusal);
    }
}
END_TEST

START_TEST(who_may_write_it_may_not_be_anybody)
{
    struct policy policy = load(HEAD "target: yes\n");
    struct error err = {0};

    ck_assert_int_eq(chmod(path, 0644), 0);
    ck_assert_int_eq(policy_load(arena, folder, &policy, &err), STATUS_OK);
    ck_assert_int_eq(chmod(path, 0664), 0);
    expect_broken("is writable by users other than root (owner 0, mode 664)");
    ck_assert_int_eq(chmod(path, 0602), 0);
    expect_broken("is writable by users other than root");
    ck_assert_int_eq(chmod(path, 0600), 0);
    ck_assert_int_eq(chown(path, 1, 0), 0);
    expect_broken("owner 1, mode 600");
}
END_TEST

/* --- user loads ------------------------------------------------------------------------------ */

START_TEST(a_command_must_match_with_its_arguments)
{
    static const struct {
        const char *argv[5];
        bool allowed;
    } cases[] = {
        {{"/a"}, true},
        {{"/a", "x"}, false},
        {{"/a/../b", "--rate", "5"}, false},
        {{"/b", "--rate", "5"}, true},
        {{"/b", "--rate"}, false},
        {{"/b", "--rate", "--exec=x"}, false},
        {{"/b", "--rate", "5", "6"}, false},
        {{"/c", "run"}, true},
        {{"/c", "run", "--any", "thing"}, true},
        {{"/c", "drop"}, false},
    };
    struct policy policy = load(HEAD "load-commands: [[/a], [/b, --rate, '*'], [/c, run, ...]]\n");

    for (size_t i = 0; i < countof(cases); i++) {
        struct error err = {0};

        expect(policy_allows_command(&policy, cases[i].argv, &err), &err,
               cases[i].allowed ? NULL : "does not allow the command");
    }
}
END_TEST

START_TEST(a_target_allows_no_command_by_default)
{
    struct policy policy = load(HEAD "target: yes\n");
    struct error err = {0};

    expect(policy_allows_command(&policy, (const char *[]){"/a", NULL}, &err), &err, "[\"/a\"]");
    expect(policy_allows_shell(&policy, &err), &err, "\\shell");
    ck_assert_str_eq(policy.load_user, "nobody");
}
END_TEST

START_TEST(a_malformed_command_refuses_everything)
{
    static const char *const cases[][2] = {
        {"/a", "list of commands"},          {"[/a, x]", "a command is a list"},
        {"[[]]", "a command is a list"},     {"[['*']]", "not an absolute path"},
        {"[[...]]", "not an absolute path"}, {"[[/a, ..., x]]", "must be the last"},
        {"[[/a, [x]]]", "single value"}};

    for (size_t i = 0; i < countof(cases); i++) {
        struct policy policy;
        struct error err = {0};

        put(arena_printf(arena, HEAD "load-commands: %s\n", cases[i][0]));
        expect(policy_load(arena, folder, &policy, &err), &err, cases[i][1]);
    }
}
END_TEST

TEST_MAIN("policy", 20, setup, teardown, a_command_must_match_with_its_arguments,
          a_target_allows_no_command_by_default, a_malformed_command_refuses_everything,
          only_a_target_is_changed, production_takes_two_keys, faults_are_allowed_by_name_and_group,
          holds_have_a_longest, protected_paths_are_not_touched, a_link_hides_nothing,
          a_slip_refuses_everything, who_may_write_it_may_not_be_anybody)
