/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <string.h>

#include "lib/base/owned.h"
#include "tests/support/suite.h"
#include "topologies/archive/s3/s3_sign.h"

/* The key and the time of the examples in the documentation of Amazon S3. */
static const struct s3_place place = {.region = "us-east-1",
                                      .key = "EXAMPLE",
                                      .secret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY",
                                      .tls = true};
enum { EXAMPLE_TIME = 1369353600 };

static const char *const *sign(struct arena *arena, const char *url, const char *copy_source)
{
    const struct s3_message message = {
        .method = "GET", .url = url, .copy_source = copy_source, .time = EXAMPLE_TIME};
    const char *const *lines = s3_sign(arena, &place, &message);

    ck_assert_ptr_nonnull(lines);
    return lines;
}

START_TEST(a_listing_has_the_documented_signature)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *const *lines =
        sign(arena, "https://examplebucket.s3.amazonaws.com/?max-keys=2&prefix=J", NULL);

    ck_assert_str_eq(lines[2], "x-amz-date: 20130524T000000Z");
    ck_assert_str_eq(lines[3],
                     "Authorization: AWS4-HMAC-SHA256 Credential=EXAMPLE/20130524/us-east-1/s3/"
                     "aws4_request, SignedHeaders=host;x-amz-content-sha256;x-amz-date, Signature="
                     "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7");
    ck_assert_ptr_null(lines[4]);
}
END_TEST

START_TEST(only_the_default_port_is_left_out)
{
    OWNED_ARENA struct arena *arena = arena_new();

    ck_assert_str_eq(sign(arena, "https://store:443/b/k", NULL)[0], "host: store");
    ck_assert_str_eq(sign(arena, "https://store:80/b/k", NULL)[0], "host: store:80");
    ck_assert_str_eq(sign(arena, "https://[::1]:8443/b?a=1", NULL)[0], "host: [::1]:8443");
}
END_TEST

START_TEST(the_source_of_a_copy_is_signed)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *const *lines = sign(arena, "https://store/b/to", "/b/from");

    ck_assert_str_eq(lines[2], "x-amz-copy-source: /b/from");
    ck_assert_ptr_nonnull(
        strstr(lines[4], "=host;x-amz-content-sha256;x-amz-copy-source;x-amz-date,"));
}
END_TEST

TEST_MAIN("s3_sign", 4, NULL, NULL, a_listing_has_the_documented_signature,
          only_the_default_port_is_left_out, the_source_of_a_copy_is_signed)
