/* SPDX-License-Identifier: MIT */
/* tier: unit */
/*
 * Certificates and TLS with an OpenSSL that lacks Ed25519 and X25519, as RHEL 9's does in FIPS
 * mode. The only provider here is the default one without those algorithms.
 */
#include <check.h>
#include <openssl/core_dispatch.h>
#include <openssl/provider.h>
#include <string.h>

#include "lib/os/process.h"
#include "lib/pgwire/wire_tls.h"
#include "tests/support/pki.h"
#include "tests/support/suite.h"

enum { ALGORITHMS_MAX = 256 };

static OSSL_LIB_CTX *library;
static OSSL_PROVIDER *whole, *restricted;

static const OSSL_ALGORITHM *query(void *, int operation, int *no_cache)
{
    static OSSL_ALGORITHM kept[OSSL_OP__HIGHEST + 1][ALGORITHMS_MAX];
    const OSSL_ALGORITHM *each = OSSL_PROVIDER_query_operation(whole, operation, no_cache);

    for (size_t count = 0; each != NULL && each->algorithm_names != NULL; each++)
        if (strstr(each->algorithm_names, "25519") == NULL && count + 1 < ALGORITHMS_MAX)
            kept[operation][count++] = *each;
    return kept[operation];
}

static int capabilities(void *, const char *name, OSSL_CALLBACK *call, void *argument)
{
    return OSSL_PROVIDER_get_capabilities(whole, name, call, argument);
}

static int start_provider(const OSSL_CORE_HANDLE *, const OSSL_DISPATCH *,
                          const OSSL_DISPATCH **out, void **context)
{
    static const OSSL_DISPATCH functions[] = {
        {OSSL_FUNC_PROVIDER_QUERY_OPERATION, (void (*)(void)) query},
        {OSSL_FUNC_PROVIDER_GET_CAPABILITIES, (void (*)(void)) capabilities},
        {0, NULL}};

    *out = functions;
    *context = OSSL_PROVIDER_get0_provider_ctx(whole);
    return 1;
}

static void remove_25519(void)
{
    library = OSSL_LIB_CTX_new();
    whole = OSSL_PROVIDER_load(library, "default");
    ck_assert_int_eq(OSSL_PROVIDER_add_builtin(NULL, "restricted", start_provider), 1);
    restricted = OSSL_PROVIDER_load(NULL, "restricted");
    ck_assert_ptr_nonnull(restricted);
    ck_assert_ptr_null(EVP_KEYMGMT_fetch(NULL, "ED25519", NULL));
}

static void expect_handshake(void)
{
    SSL_CTX *agent = test_pki_context(TLS_AGENT, "ca.crt", "n1");
    SSL_CTX *orchestrator = test_pki_context(TLS_ORCHESTRATOR, "ca.crt", "control");
    SSL *server = SSL_new(agent), *client = SSL_new(orchestrator);
    BIO *one = NULL, *other = NULL;

    ck_assert_int_eq(BIO_new_bio_pair(&one, 0, &other, 0), 1);
    SSL_set_bio(server, one, one);
    SSL_set_bio(client, other, other);
    for (int round = 0; SSL_connect(client) + SSL_accept(server) != 2; round++)
        ck_assert_int_lt(round, 5);
    ck_assert_int_eq(tls_check_peer(client, TLS_AGENT, "n1", NULL), STATUS_OK);
    SSL_free(server);
    SSL_free(client);
    SSL_CTX_free(agent);
    SSL_CTX_free(orchestrator);
}

START_TEST(agents_are_reached_without_25519)
{
    remove_25519();
    test_pki_new();
    expect_handshake();
    test_pki_remove();
    OSSL_PROVIDER_unload(restricted);
}
END_TEST

START_TEST(the_wire_client_starts_without_25519)
{
    struct wire_tls *tls = NULL;
    struct error err = {0};

    remove_25519();
    ck_assert_msg(wire_tls_new(NULL, &tls, &err) == STATUS_OK, "%s", err.message);
    wire_tls_free(tls);
    OSSL_PROVIDER_unload(restricted);
}
END_TEST

START_TEST(an_ed25519_ca_of_an_earlier_release_goes_on_signing)
{
    test_pki_new();
    const char *argv[] = {"openssl", "req",
                          "-x509",   "-newkey",
                          "ed25519", "-nodes",
                          "-subj",   "/CN=Ordeal CA",
                          "-keyout", test_pki_path("ca.key"),
                          "-out",    test_pki_path("ca.crt"),
                          NULL};

    ck_assert_int_eq(
        process_run(&(struct process_spec){.argv = argv, .timeout_ms = 20000}, NULL, NULL),
        STATUS_OK);
    ck_assert_int_eq(pki_issue(test_pki_folder(), "n1", TLS_AGENT, 1, NULL), STATUS_OK);
    ck_assert_int_eq(pki_issue(test_pki_folder(), "control", TLS_ORCHESTRATOR, 1, NULL), STATUS_OK);
    expect_handshake();
    test_pki_remove();
}
END_TEST

TEST_MAIN("fips", 60, NULL, NULL, agents_are_reached_without_25519,
          the_wire_client_starts_without_25519, an_ed25519_ca_of_an_earlier_release_goes_on_signing)
