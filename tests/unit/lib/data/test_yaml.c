/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <check.h>
#include <stdcountof.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/data/yaml.h"

static struct arena *arena;
static struct yaml_errors errors;
static char path[64];

static void setup(void)
{
    arena = arena_new();
    errors = (struct yaml_errors){.arena = arena};
    snprintf(path, sizeof path, "/tmp/ordeal-test-yaml-%d.yaml", (int) getpid());
}

static void teardown(void)
{
    unlink(path);
    arena_free(arena);
}

static struct yaml_node *load_bytes(const char *bytes, size_t length)
{
    struct yaml_node *root = NULL;
    struct error err = {0};
    FILE *file = fopen(path, "w");

    ck_assert_ptr_nonnull(file);
    fwrite(bytes, 1, length, file);
    fclose(file);
    enum status status = yaml_load(arena, path, &root, &errors, &err);
    ck_assert_int_eq(status, errors.count == 0 ? STATUS_OK : STATUS_INVALID);
    return status == STATUS_OK ? root : NULL;
}

static struct yaml_node *load(const char *text)
{
    return load_bytes(text, strlen(text));
}

/* In flow style; a null in a list is NULL. */
static const char *flow(const struct yaml_node *node)
{
    const char *text = "";

    ck_assert_msg(node != NULL, "%s", errors.texts[0]);
    if (node->kind == YAML_SCALAR)
        return node->null ? "NULL" : node->text;
    for (size_t i = 0; i < node->count; i++)
        text = arena_printf(arena, "%s%s%s%s%s", text, i > 0 ? ", " : "",
                            node->kind == YAML_MAPPING ? node->keys[i]->text : "",
                            node->kind == YAML_MAPPING ? ": " : "", flow(node->items[i]));
    return arena_printf(arena, node->kind == YAML_MAPPING ? "{%s}" : "[%s]", text);
}

/* The index-th error is exactly "PATH:" and this. */
static void expect_error(size_t index, const char *text)
{
    char whole[512];

    snprintf(whole, sizeof whole, "%s:%s", path, text);
    ck_assert_msg(index < errors.count, "no error %zu: %s", index, whole);
    ck_assert_str_eq(errors.texts[index], whole);
}

START_TEST(tree_knows_places)
{
    struct yaml_node *root = load("a: 1\nb:\n  - x\n  - {c: \"yes\"}\nempty:\n");

    ck_assert_ptr_nonnull(root);
    ck_assert_int_eq(root->kind, YAML_MAPPING);
    ck_assert_uint_eq(root->count, 2);
    const struct yaml_node *list = yaml_get(root, "b");
    ck_assert_int_eq(list->kind, YAML_SEQUENCE);
    ck_assert_uint_eq(list->count, 2);
    const struct yaml_node *inner = yaml_get(list->items[1], "c");
    ck_assert_str_eq(inner->text, "yes");
    ck_assert(inner->quoted);
    ck_assert_int_eq(inner->line, 4);
    ck_assert_int_eq(inner->column, 9);
    ck_assert_ptr_null(yaml_get(root, "empty"));
    ck_assert(yaml_get(yaml_written(root), "empty")->null);
    ck_assert_ptr_null(yaml_get(root, "missing"));
}
END_TEST

static const char *const accepted[][2] = {
    {"a: null\nb: ~\nc:\n  # d: 1\ne: NULL\nf: 'null'\ng: [~]\n", "{f: null, g: [NULL]}"},
    {"a: &x [1, 2]\nb: *x\nc: &x 3\nd: *x\n", "{a: [1, 2], b: [1, 2], c: 3, d: 3}"},
    {"x-a: &a {k: 1, l: 2}\nb: {l: 3, <<: *a}\nc: {<<: *a, l: 4}\n",
     "{b: {l: 3, k: 1}, c: {l: 4, k: 1}}"},
    {"x-: [&a {k: 1}, &b {k: 2, l: 3}]\n<<: [*a, *b]\n", "{k: 1, l: 3}"},
    {"x-: [&a {k: 1, l: 2}, &b {<<: *a, k: ~}]\nc: {<<: [*b, *a]}\n", "{c: {l: 2}}"},
    {"a: {x-b: 1, '<<': 2}\n", "{a: {x-b: 1, <<: 2}}"},
    {"!!map {a: !!int '1', b: !!str null, c: !!null '', d: !!seq [! ~]}",
     "{a: 1, b: null, d: [~]}"},
    {"%YAML 1.1\n---\na: 1\n...\n", "{a: 1}"},
    {"---\n# first\n---\na: 1\n---\n", "{a: 1}"},
    {"\xef\xbb\xbf# c\r\na: |\r\n  x\r\nb: 2\r\n", "{a: x\n, b: 2}"},
    {"a:\t1\t# c\n\t\n\t# c\nb: 2\n \t", "{a: 1, b: 2}"},
    {"{\n\t\"a\": 1\n}\n", "{a: 1}"},
    {"true: 1\nFalse: 2\n", "{on: 1, off: 2}"},
};

START_TEST(accepts)
{
    ck_assert_str_eq(flow(load(accepted[_i][0])), accepted[_i][1]);
}
END_TEST

/* Both byte orders, with and without the mark. */
START_TEST(reads_utf16)
{
    static const unsigned units[] = {0xfeff, 'a', ':', ' ', 0xe9, 0x20ac, 0xd83d, 0xdc18, '\n'};
    char bytes[2 * 9];
    size_t skipped = _i < 2 ? 0 : 2, high = (size_t) _i % 2;

    for (size_t i = 0; i < 9; i++) {
        bytes[2 * i + high] = (char) (units[i] >> 8);
        bytes[2 * i + 1 - high] = (char) units[i];
    }
    ck_assert_str_eq(flow(load_bytes(bytes + skipped, sizeof bytes - skipped)),
                     "{a: \u00e9\u20ac\U0001f418}");
}
END_TEST

#define TAB "; this line has a tab, and YAML is indented with spaces"
#define NOT_UTF8 " is not valid UTF-8; save the file as UTF-8, not as Windows-1252 or Latin-1"

static const char *const refused[][2] = {
    {"a: *x\n", "1:4: alias *x needs an anchor &x that ends before it"},
    {"a: &x [*x]\n", "1:8: alias *x needs an anchor &x that ends before it"},
    {"a: !vault 1\n", "1:4: tag !vault is not supported here; quote a value that begins with !"},
    {"a: !!binary YQ==\n",
     "1:4: tag !!binary is not supported here; quote a value that begins with !"},
    {"<<: 1\n", "1:5: << takes a mapping or a list of mappings"},
    {"<<: {}\n<<: {}\n", "2:1: duplicate key <<, first on line 1; write <<: [*first, *second]"},
    {"a:\na: 1\n", "2:1: duplicate key a, first on line 1"},
    {"a:\n\tb: 1\n", "2:1: found character that cannot start any token" TAB},
    {"a: 1\nb: caf\xe9\nc: 1\n", "2:7: byte 0xE9" NOT_UTF8},
    {"a: 1\r\n# \x96\r\n", "2:3: byte 0x96" NOT_UTF8},
    {"a: 1\nb: \x1b\n", "2:4: control character U+001B is not allowed"},
    {"a:\n\u00a0 b: 1\n", "2:1: this line has a no-break space (U+00A0), replace it with a space"},
    {"a: \"x\nb: 1\n", "1:4: the closing quote is missing"},
    {"a: 1\nb:2\nc: 3\n",
     "2:1: could not find expected ':'; a key is followed by a colon and a space"},
    {"a:\u00a0x\nb: 1\n", "1:3: this line has a no-break space (U+00A0), replace it with a space"},
    {"a: @x\n",
     "1:4: found character that cannot start any token; quote a value that begins with @"},
    {"a: [root@{node}]\n", "1:10: did not find expected ',' or ']'; quote a value that contains "
                           "braces, such as \"{node}\""},
    {"---\n# nothing\n", "1:1: the file is empty"},
    {"a: 1\n---\nb: 2\n", "2:1: a second document is not allowed"},
    {"a: 1\nb: 2\na: 3\n", "3:1: duplicate key a, first on line 1"},
    {"", "1:1: the file is empty"},
    {"[a, b]: 1\n", "1:1: a key must be a single word"},
    {"a: [1, 2\n", "2:1: did not find expected ',' or ']'"},
    {"a: \"x\\0y\"\n", "1:4: a NUL character is not allowed"},
};

START_TEST(refuses)
{
    ck_assert_ptr_null(load(refused[_i][0]));
    ck_assert_uint_eq(errors.count, 1);
    expect_error(0, refused[_i][1]);
}
END_TEST

START_TEST(refuses_depth)
{
    char text[256];

    memset(text, '[', 100);
    memset(text + 100, ']', 100);
    text[200] = '\0';
    ck_assert_ptr_null(load(text));
    ck_assert_ptr_nonnull(strstr(errors.texts[0], "nested too deeply"));
}
END_TEST

START_TEST(missing_file)
{
    struct yaml_node *root = NULL;
    struct error err = {0};

    ck_assert_int_eq(yaml_load(arena, "/nowhere/x.yaml", &root, &errors, &err), STATUS_SYSTEM);
    ck_assert_ptr_nonnull(strstr(err.message, "/nowhere/x.yaml"));
}
END_TEST

struct sample {
    const char *text, *choice;
    bool flag;
    int64_t integer, duration, size;
    double rate, percent;
    const char *const *words;
    const struct yaml_node *node;
};

#define FIELD(key, kind, ...)                                                                      \
    {.name = #key, .type = kind, .offset = offsetof(struct sample, key), __VA_ARGS__}

static const struct yaml_field fields[] = {
    FIELD(text, YAML_TEXT, .required = true),
    FIELD(choice, YAML_CHOICE, .choices = "quorum|local|none"),
    FIELD(flag, YAML_BOOLEAN),
    FIELD(integer, YAML_INTEGER, .minimum = 1, .maximum = 10),
    FIELD(duration, YAML_DURATION, .minimum = 100, .maximum = 60000),
    FIELD(size, YAML_SIZE),
    FIELD(rate, YAML_RATE),
    FIELD(percent, YAML_PERCENT, .minimum = 0, .maximum = 100),
    FIELD(words, YAML_TEXTS),
    FIELD(node, YAML_NODE),
    {.type = YAML_END},
};

START_TEST(reads_every_type)
{
    struct sample sample = {0};
    struct yaml_node *root = load("text: 15\nchoice: local\nflag: yes\ninteger: 7\nduration: 1.5s\n"
                                  "size: 64MiB\nrate: 100/s\npercent: 80%\nwords: [a, b]\n"
                                  "node: {x: 1}\n");

    yaml_read(root, fields, &sample, &errors);
    ck_assert_uint_eq(errors.count, 0);
    ck_assert_str_eq(sample.text, "15");
    ck_assert_str_eq(sample.choice, "local");
    ck_assert(sample.flag);
    ck_assert_int_eq(sample.integer, 7);
    ck_assert_int_eq(sample.duration, 1500);
    ck_assert_int_eq(sample.size, 67108864);
    ck_assert_double_eq_tol(sample.rate, 100, 1e-9);
    ck_assert_double_eq_tol(sample.percent, 80, 1e-9);
    ck_assert_str_eq(sample.words[1], "b");
    ck_assert_ptr_null(sample.words[2]);
    ck_assert_int_eq(sample.node->kind, YAML_MAPPING);
}
END_TEST

START_TEST(booleans_and_choices_in_any_spelling)
{
    static const char *const words[] = {"No", "YES", "False", "TRUE", "off", "On"};
    static const struct yaml_field own[] = {
        FIELD(flag, YAML_BOOLEAN), FIELD(choice, YAML_CHOICE, .choices = "any|yes|no"), {0}};
    struct sample sample = {.flag = _i % 2 == 0};

    yaml_read(load(arena_printf(arena, "flag: &a %s\nchoice: *a\n", words[_i])), own, &sample,
              &errors);
    ck_assert_uint_eq(errors.count, 0);
    ck_assert_int_eq(sample.flag, _i % 2);
    ck_assert_str_eq(sample.choice, _i % 2 == 1 ? "yes" : "no");
}
END_TEST

START_TEST(null_is_absent_but_its_key_is_checked)
{
    struct sample sample = {.integer = 3};

    yaml_read(load("text: null\ninteger:\nnode: ~\nflga:\nwords: [a, ~]\nsize: {node}\n"
                   "defaults: &d {}\n"),
              fields, &sample, &errors);
    ck_assert_int_eq(sample.integer, 3);
    ck_assert_ptr_null(sample.node);
    ck_assert_uint_eq(errors.count, 5);
    expect_error(0, "4:1: unknown key flga, did you mean flag?");
    expect_error(1, "5:12: words has an entry without a value; quote null or ~ if it is meant as "
                    "text");
    expect_error(2, "6:7: size: YAML reads braces as a mapping; quote it: \"{node}\"");
    expect_error(3, "7:1: unknown key defaults; anchors can be defined under a top-level key such "
                    "as x-defaults");
    expect_error(4, "1:1: missing key text: it has no value");
}
END_TEST

START_TEST(collects_every_error)
{
    struct sample sample = {.integer = 3, .duration = 5};
    struct yaml_node *root = load("chioce: local\nchoice: qorum\nflag: maybe\ninteger: 11\n"
                                  "duration: 30\nsize: [1]\nwords: {a: b}\npercent: 101%\n"
                                  "rate: 1/s\nnothing-like-it: 1\n");

    yaml_read(root, fields, &sample, &errors);
    ck_assert_uint_eq(errors.count, 10);
    expect_error(0, "1:1: unknown key chioce, did you mean choice?");
    expect_error(1, "2:9: unknown choice qorum, did you mean quorum?");
    expect_error(2, "3:7: flag must be yes or no, not maybe");
    expect_error(3, "4:10: integer: 11 is out of range, it must be from 1 to 10");
    ck_assert_ptr_nonnull(strstr(errors.texts[4], ":5:11: duration: \"30\" is not a duration"));
    expect_error(5, "6:7: size must be a single value, not a list");
    expect_error(6, "7:8: words must be a list, not a mapping");
    expect_error(7, "8:10: percent: 101% is out of range, it must be from 0 to 100");
    ck_assert_ptr_nonnull(
        strstr(errors.texts[8], "unknown key nothing-like-it, expected one of: text,"));
    expect_error(9, "1:1: missing key text");
    ck_assert_int_eq(sample.integer, 3);
    ck_assert_int_eq(sample.duration, 5);
    ck_assert_double_eq_tol(sample.rate, 1, 1e-9);
}
END_TEST

START_TEST(a_list_is_not_a_mapping)
{
    struct sample sample = {0};

    yaml_read(load("[a]\n"), fields, &sample, &errors);
    ck_assert_uint_eq(errors.count, 1);
    expect_error(0, "1:1: expected a mapping (key: value) here");
}
END_TEST

static const struct param params[] = {
    {.name = "signal",
     .type = PARAM_CHOICE,
     .choices = "KILL|TERM",
     .fallback = "KILL",
     .help = "s"},
    {.name = "delay", .type = PARAM_DURATION, .required = true, .help = "how long"},
    {.name = "size", .type = PARAM_SIZE, .minimum = 1, .maximum = 1024, .help = "x"},
    {.name = "peers", .type = PARAM_NODES, .required = true, .help = "whom"},
    {.type = PARAM_END},
};

START_TEST(params_become_json)
{
    OWNED_JSON json_t *json =
        yaml_read_params(load("delay: 2s\npeers: {role: any}\n"), params, &errors);

    ck_assert_uint_eq(errors.count, 0);
    ck_assert_uint_eq(json_object_size(json), 2);
    ck_assert_str_eq(json_string_value(json_object_get(json, "signal")), "KILL");
    ck_assert_int_eq(json_integer_value(json_object_get(json, "delay")), 2000);
}
END_TEST

START_TEST(params_collect_errors)
{
    OWNED_JSON json_t *json = yaml_read_params(load("signl: TERM\nsize: 2KiB\n"), params, &errors);

    ck_assert_ptr_nonnull(json);
    ck_assert_uint_eq(errors.count, 4);
    expect_error(0, "1:1: unknown parameter signl, did you mean signal?");
    ck_assert_ptr_nonnull(strstr(errors.texts[1], ":2:7: "));
    expect_error(2, "1:1: missing parameter delay: how long");
    expect_error(3, "1:1: missing parameter peers: whom");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("yaml");
    TCase *yaml = tcase_create("yaml");

    tcase_add_checked_fixture(yaml, setup, teardown);
    tcase_add_test(yaml, tree_knows_places);
    tcase_add_loop_test(yaml, refuses, 0, countof(refused));
    tcase_add_loop_test(yaml, accepts, 0, countof(accepted));
    tcase_add_loop_test(yaml, reads_utf16, 0, 4);
    tcase_add_loop_test(yaml, booleans_and_choices_in_any_spelling, 0, 6);
    tcase_add_test(yaml, null_is_absent_but_its_key_is_checked);
    tcase_add_test(yaml, refuses_depth);
    tcase_add_test(yaml, missing_file);
    tcase_add_test(yaml, reads_every_type);
    tcase_add_test(yaml, collects_every_error);
    tcase_add_test(yaml, a_list_is_not_a_mapping);
    tcase_add_test(yaml, params_become_json);
    tcase_add_test(yaml, params_collect_errors);
    suite_add_tcase(suite, yaml);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
