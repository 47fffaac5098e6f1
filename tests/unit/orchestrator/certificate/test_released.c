/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* The certificate in tests/fixtures, which an earlier release issued. */
#include <check.h>
#include <stdlib.h>

#include "lib/base/owned.h"
#include "orchestrator/certificate/render.h"
#include "orchestrator/certificate/verification.h"
#include "tests/support/commands.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

enum { JANUARY_2027 = 1798761600, APRIL_2027 = 1806537600 };

static struct arena *arena;
static char *directory;
static json_t *certificate;
static struct error err;

static const char *inside(const char *name)
{
    return arena_printf(arena, "%s/%s", directory, name);
}

static enum status verify(time_t now)
{
    return verification_run(arena, inside("certificate"), inside("ca.crt"), now, &certificate,
                            &err);
}

static void setup(void)
{
    OWNED_MEMORY char *archive = realpath("tests/fixtures/certificate.tar.xz", NULL);

    arena = arena_new();
    directory = mkdtemp(arena_strdup(arena, "/tmp/ordeal-released-XXXXXX"));
    ck_assert_ptr_nonnull(directory);
    must_shell("tar -xJf %s -C %s", archive, directory);
    ck_assert_msg(verify(JANUARY_2027) == STATUS_OK, "%s", err.message);
}

static void teardown(void)
{
    must_shell("rm -r %s", directory);
    arena_free(arena);
}

START_TEST(it_is_valid_until_it_expires)
{
    OWNED_BUFFER struct buffer text = BUFFER(4096);

    certificate_brief(certificate, &text);
    expect_words(buffer_text(&text), "INCOMPLETE  not tested: node-kill");
    ck_assert_int_eq(verify(APRIL_2027), STATUS_REFUSED);
    expect_words(err.message, "it expired on 2027-03-28");
}
END_TEST

TEST_MAIN("released certificate", 120, setup, teardown, it_is_valid_until_it_expires)
