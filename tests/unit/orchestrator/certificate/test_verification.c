/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* A certificate verifies until any of its files, its signer or the date is wrong. */
#include <check.h>
#include <openssl/pem.h>
#include <stdcountof.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "lib/rpc/pem.h"
#include "lib/rpc/pki_proxy.h"
#include "orchestrator/audit/description.h"
#include "orchestrator/certificate/certificate.h"
#include "orchestrator/certificate/documents.h"
#include "orchestrator/certificate/render.h"
#include "orchestrator/certificate/verification.h"
#include "tests/support/pki.h"
#include "tests/support/required_fields.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

enum { HOUR = 3600 };

static const char *const files[] = {CERTIFICATE_JSON, CERTIFICATE_SIGNATURE, CERTIFICATE_HTML,
                                    CERTIFICATE_SIGNER, "runs/journal.ndjson"};
enum { FILES = countof(files) };

static struct arena *arena;
static const char *directory;
static struct error err;
static json_t *withheld;
static struct signer orchestrator;
static struct certificate issued;

static const char *inside(const char *name)
{
    return arena_printf(arena, "%s/%s", directory, name);
}

static void append(const char *path, const char *text)
{
    OWNED_FILE FILE *file = fopen(path, "a");

    ck_assert_ptr_nonnull(file);
    fputs(text, file);
}

static struct tls_files files_of(const char *name)
{
    return (struct tls_files){
        arena_strdup(arena, test_pki_path("ca.crt")),
        arena_strdup(arena, test_pki_path(arena_printf(arena, "%s.crt", name))),
        arena_strdup(arena, test_pki_path(arena_printf(arena, "%s.key", name)))};
}

/* A certificate with every member; $ stands for any text, and single quotes for double ones. */
static const char example[] =
    "{'schema': 'ordeal/certificate-1', 'ordeal': $, 'verdict': 'PASS', 'reason': $, 'started': $,"
    " 'issued': $, 'expires': $, 'profile': {'name': $, 'title': $, 'sha256': $},"
    " 'topology_sha256': $, 'promise': {'durability': 'quorum', 'failover_ms': 1}, 'archiver': $,"
    " 'cluster': {'name': $, 'archiver': $, 'promise': {'durability': 'quorum', 'failover_ms': 1},"
    "  'endpoint': {'hosts': [$], 'managed': true}, 'ha': {'manager': $, 'settings': {$: $}},"
    "  'replication': {'system_identifier': $, 'mode': $}, 'nodes': {$: {'address': $, 'zone': $,"
    "   'roles': ['database'], 'host': {}, 'postgresql': {$: $}}}},"
    " 'at_start': {'primary': $, 'synchronous_standby_names': $, 'asynchronous': null},"
    " 'parts': [{'name': $, 'title': $, 'verdict': 'pass', 'scenarios': [$]}],"
    " 'not_tested': [{'kind': $, 'name': $, 'reason': $, 'accepted': true}],"
    " 'scenarios': [{'name': $, 'title': $, 'verdict': 'pass', 'reason': $, 'directory': $,"
    "  'sha256': $, 'run': $, 'started': $, 'acknowledged': 9, 'not_evaluated': [$],"
    "  'warnings': [$], 'faults': [{'fault': $, 'node': $, 'took_effect': true, 'text': $}],"
    "  'rto': {'ms': 1.5, 'resolution_ms': 1.5, 'limit_ms': 9, 'failover_ms': null,"
    "   'outage': true, 'resumed': true}, 'rpo': {'transactions': 0, 'bytes': 0, 'ms': 0.0},"
    "  'restore': {'took_ms': 1, 'unarchived': {'transactions': 1, 'bytes': 1, 'ms': 1.5}}}],"
    " 'unfinished': {$: {'scenario': $, 'reason': $}}, 'warnings': [$], 'limitations': [$],"
    " 'signer': {'name': $, 'ca_sha256': $}, 'files': {}}";

static struct certificate example_with(const char *text)
{
    OWNED_BUFFER struct buffer json = BUFFER(1 << 16);
    struct certificate certificate;

    for (const char *at = example; *at != '\0'; at++) {
        if (*at == '$')
            buffer_printf(&json, "\"%s\"", text);
        else
            buffer_append(&json, *at == '\'' ? "\"" : at, 1);
    }
    ck_assert_msg(certificate_load(arena, json_own(arena, json_loads(buffer_text(&json), 0, NULL)),
                                   &certificate, &err) == STATUS_OK,
                  "%s", err.message);
    return certificate;
}

static void issue_by(const struct signer *signer)
{
    issued = example_with("text");
    ck_assert_msg(certificate_issue(directory, &issued, signer, &err) == STATUS_OK, "%s",
                  err.message);
}

static void issue(void)
{
    const struct tls_files own = files_of("control");

    ck_assert_msg(signer_create(arena, &own, time(NULL) + HOUR, &orchestrator, &err) == STATUS_OK,
                  "%s", err.message);
    issue_by(&orchestrator);
}

static void setup(void)
{
    arena = arena_new();
    withheld = NULL;
    test_pki_new();
    directory = arena_strdup(arena, test_pki_path("certificate"));
    ck_assert(mkdir(directory, 0700) == 0 && mkdir(inside("runs"), 0700) == 0);
    append(inside("runs/journal.ndjson"), "evidence\n");
    issue();
}

static void teardown(void)
{
    test_pki_remove();
    arena_free(arena);
}

static enum status verify(const char *ca, time_t now)
{
    struct certificate certificate;

    return verification_run(arena, directory, test_pki_path(ca), now, withheld, &certificate, &err);
}

static void expect_valid(void)
{
    ck_assert_msg(verify("ca.crt", time(NULL)) == STATUS_OK, "%s", err.message);
}

static void expect_refusal(const char *words)
{
    ck_assert_int_ne(verify("ca.crt", time(NULL)), STATUS_OK);
    expect_words(err.message, words);
}

START_TEST(a_changed_file_is_refused)
{
    struct stat about;

    for (size_t i = 0; i < FILES; i++) {
        ck_assert_int_eq(stat(inside(files[i]), &about), 0);
        append(inside(files[i]), "\n");
        expect_refusal(files[i]);
        ck_assert_int_eq(truncate(inside(files[i]), about.st_size), 0);
        expect_valid();
    }
}
END_TEST

START_TEST(a_missing_file_or_a_link_is_refused)
{
    const char *outside = arena_strdup(arena, test_pki_path("outside"));

    for (size_t i = 0; i < FILES; i++) {
        ck_assert_int_eq(rename(inside(files[i]), outside), 0);
        expect_refusal(files[i]);
        ck_assert_int_eq(symlink(outside, inside(files[i])), 0);
        expect_refusal(files[i]);
        ck_assert(unlink(inside(files[i])) == 0 && mkfifo(inside(files[i]), 0600) == 0);
        expect_refusal(files[i]);
        ck_assert_int_eq(rename(outside, inside(files[i])), 0);
        expect_valid();
    }
    ck_assert(rename(inside("runs"), outside) == 0 && symlink(outside, inside("runs")) == 0);
    expect_refusal("runs/journal.ndjson is missing");
}
END_TEST

START_TEST(logs_may_be_withheld_but_not_changed)
{
    append(inside("runs/n1.log"), "line\n");
    append(inside("runs/report.html"), "line\n");
    issue();
    ck_assert(unlink(inside("runs/n1.log")) == 0 && unlink(inside("runs/report.html")) == 0);
    expect_refusal("runs/n1.log is missing");
    withheld = json_own(arena, json_object());
    expect_valid();
    ck_assert(json_object_size(withheld) == 2 && json_object_get(withheld, "runs/n1.log") != NULL);
    append(inside("runs/n1.log"), "other\n");
    ck_assert_int_eq(unlink(inside("runs/journal.ndjson")), 0);
    expect_refusal("runs/journal.ndjson is missing; runs/n1.log was changed");
}
END_TEST

START_TEST(an_added_file_is_refused)
{
    append(inside("runs/.hidden"), "");
    expect_refusal("runs/.hidden was added");
    append(inside("\033[2J\xff"), "");
    expect_refusal("?[2J? was added");
}
END_TEST

static void overwrite(const char *name, const void *bytes, size_t length)
{
    OWNED_FILE FILE *file = fopen(inside(name), "w");

    ck_assert(file != NULL && fwrite(bytes, 1, length, file) == length);
}

static void sign_again(void)
{
    OWNED_MEMORY char *text = json_document(issued.source);
    unsigned char signature[SIGNATURE_BYTES];

    ck_assert_int_eq(signer_sign(&orchestrator, text, strlen(text), signature, &err), STATUS_OK);
    overwrite(CERTIFICATE_JSON, text, strlen(text));
    overwrite(CERTIFICATE_SIGNATURE, signature, sizeof signature);
}

/* Spoils each required field of the object, and returns their number. */
static size_t expect_required(const struct schema *schema, const json_t *object, const char *where)
{
    size_t count = 0;

    for (const struct required_field *field =
             required_fields(arena, schema, (json_t *) (uintptr_t) object, "", NULL);
         field != NULL; field = field->next, count++) {
        OWNED_JSON json_t *value = json_incref(json_object_get(field->object, field->key));

        for (int remove = 0; remove <= 1; remove++) {
            required_field_spoil(field, remove);
            sign_again();
            expect_refusal(where);
            expect_words(err.message, arena_printf(arena, "%s\" is %s", field->path,
                                                   remove ? "missing" : "not"));
        }
        json_object_set(field->object, field->key, value);
    }
    sign_again();
    expect_valid();
    return count;
}

START_TEST(a_signed_certificate_needs_every_required_field)
{
    const json_t *scenario = json_array_get(json_object_get(issued.source, "scenarios"), 0);
    const json_t *node = values_in(issued.cluster.nodes, "text").json;

    ck_assert_int_eq(certificate_exit_code(&issued), 0);
    ck_assert_uint_gt(expect_required(certificate_schema(), issued.source, CERTIFICATE_JSON), 70);
    ck_assert_uint_gt(expect_required(certified_run_schema(), scenario, "scenarios[0]"), 10);
    ck_assert_uint_eq(expect_required(certified_node_schema(), node, "node text"), 3);
    ck_assert_uint_eq(expect_required(certified_server_schema(), node, "node text"), 2);
    ck_assert_uint_eq(expect_required(unfinished_run_schema(),
                                      values_in(issued.unfinished, "text").json, ": text"),
                      2);
    json_object_set_new(json_object_get(issued.source, "files"), CERTIFICATE_HTML, json_null());
    sign_again();
    expect_refusal("certificate.html has no hash");
    json_object_set_new(issued.source, "verdict", json_string("FINE"));
    sign_again();
    expect_refusal("\"verdict\" has the unknown value");
}
END_TEST

START_TEST(another_ca_and_a_later_date_are_refused)
{
    ck_assert_int_eq(verify("foreign/ca.crt", time(NULL)), STATUS_REFUSED);
    expect_words(err.message, "does not belong to the CA");
    ck_assert_int_eq(verify("ca.crt", time(NULL) + HOUR), STATUS_REFUSED);
    expect_words(err.message, "expired");
}
END_TEST

START_TEST(it_expires_with_the_orchestrator_at_the_latest)
{
    const struct tls_files late = files_of("late");
    struct signer signer;

    ck_assert_int_eq(signer_create(arena, &late, time(NULL) + HOUR, &signer, &err), STATUS_OK);
    issue_by(&signer);
    expect_refusal("expired");
}
END_TEST

START_TEST(an_agent_cannot_sign)
{
    const struct tls_files agent = files_of("n1");
    OWNED_X509 X509 *issuer = NULL;
    OWNED_X509 X509 *proxy = NULL;
    OWNED_PKEY EVP_PKEY *key = NULL;
    OWNED_MEMORY char *pem = NULL;
    size_t length = 0;
    FILE *memory = open_memstream(&pem, &length);

    ck_assert_int_eq(pki_issue_proxy(&agent, time(NULL) + HOUR, &issuer, &proxy, &key, &err),
                     STATUS_OK);
    ck_assert(PEM_write_X509(memory, proxy) == 1 && PEM_write_X509(memory, issuer) == 1);
    fclose(memory);
    issue_by(&(struct signer){.key = key, .pem = pem});
    expect_refusal("n1 is not an orchestrator");
}
END_TEST

static void in_pki_directory(const char *script)
{
    const char *argv[] = {"/bin/sh", "-ec", script, "sh", test_pki_folder(), NULL};
    OWNED_RESULT struct process_result result = {0};

    ck_assert_msg(process_run(&(struct process_spec){.argv = argv, .timeout_ms = 60000}, &result,
                              &err) == STATUS_OK,
                  "%s %s", err.message, buffer_text(&result.errors));
}

/* Earlier releases made Ed25519 keys. The CA's key is not needed to sign. */
START_TEST(an_earlier_pki_signs_and_openssl_agrees)
{
    in_pki_directory(
        "cd \"$1\"\n"
        "openssl req -x509 -newkey ed25519 -nodes -subj /OU=ca/CN=old -keyout ca.key -out ca.crt\n"
        "openssl req -x509 -newkey ed25519 -nodes -subj /OU=orchestrator/CN=old -CA ca.crt"
        " -CAkey ca.key -addext basicConstraints=CA:FALSE -addext keyUsage=digitalSignature"
        " -addext extendedKeyUsage=clientAuth -keyout control.key -out control.crt\n"
        "rm ca.key; cat control.key >>control.crt");
    issue();
    expect_valid();
    in_pki_directory("cd \"$1/certificate\"\n"
                     "openssl verify -allow_proxy_certs -purpose sslclient -CAfile ../ca.crt"
                     " -untrusted signer.crt signer.crt\n"
                     "openssl pkeyutl -verify -rawin -certin -inkey signer.crt"
                     " -in certificate.json -sigfile certificate.sig\n"
                     "! grep -r PRIVATE .");
}
END_TEST

START_TEST(markup_stays_text)
{
    const char *b = "<b>";
    const struct certificate certificate = example_with(b);
    OWNED_BUFFER struct buffer page = BUFFER(1 << 20);

    certificate_html(&certificate, &page);
    ck_assert_ptr_null(strstr(buffer_text(&page), b));
    expect_words(buffer_text(&page), "Cluster &lt;b&gt;");
}
END_TEST

static struct values described(int mib, const char *mount, const char *wal)
{
    return (struct values){
        json_own(arena, json_pack("{s:i, s:{s:{s:{s:{s:s}, s:o*}}}}", "data_mib", mib, "nodes",
                                  "n1", "host", "data", "mount", mount, "wal",
                                  wal != NULL ? json_pack("{s:s}", "mount", wal) : NULL))};
}

START_TEST(what_the_tests_change_counts_only_for_verify)
{
    const struct values before = described(28, "/a", "/b"), after = described(159, "/a", NULL);
    struct texts moved = {0};

    ck_assert_uint_eq(description_compare(arena, before, after).changed.count, 2);
    ck_assert_uint_eq(
        description_compare_tested(arena, before, described(28, "/c", "/d"), &moved).changed.count,
        2);
    ck_assert_uint_eq(description_compare_tested(arena, before, after, &moved).changed.count, 0);
    ck_assert_uint_eq(moved.count, 1);
}
END_TEST

TEST_MAIN("verification", 120, setup, teardown, a_changed_file_is_refused,
          a_missing_file_or_a_link_is_refused, an_added_file_is_refused,
          logs_may_be_withheld_but_not_changed, a_signed_certificate_needs_every_required_field,
          another_ca_and_a_later_date_are_refused, it_expires_with_the_orchestrator_at_the_latest,
          an_agent_cannot_sign, an_earlier_pki_signs_and_openssl_agrees, markup_stays_text,
          what_the_tests_change_counts_only_for_verify)
