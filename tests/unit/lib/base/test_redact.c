/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <check.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/data/random.h"
#include "tests/support/suite.h"

#define X "Zq9Xw7"
#define PEM(word) "-----" word " RSA PRIVATE KEY-----"

static const char *const secret[] = {
    "PGBACKREST_REPO1_CIPHER_PASS=" X,
    "PGBACKREST_REPO1_AZURE_KEY=" X,
    "repo1-s3-key-secret = " X,
    "WALG_S3_SSE_C=" X,
    "GCS_ENCRYPTION_KEY=" X,
    "sv=1&sig=" X,
    "Removing unexpected parameter=restore_comand value=get " X " from the config",
    "GET https://a.test/b?code=" X,
    "\"private_key\": \"a " X "\"",
    "host all all all radius radiussecrets=" X,
    "tool --password " X,
    "tool --repo1-cipher-pass 'a " X "'",
    "['--token', '" X "']",
    "curl -u user:" X,
    "curl -sSu 'user:a " X "'",
    "curl -uuser:" X,
    "curl --user=user:" X,
    "api_key=" X,
    "sshpass -p " X " ssh",
    "ipmitool -U a -P " X " power off",
    "postgres://db/a?user=b&password=" X,
    "X-Api-Key: " X,
    "Authorization: Basic " X,
    "got Bearer " X,
    "+ export 'PGPASSWORD=a " X "'",
    "archive_command = 'send " X "'",
    ":password => " X,
    "ALTER ROLE a PASSWORD\n  '" X "'",
    "PASSWORD 'a\n\t" X "'",
    "token=a,password 'b " X "'",
    "postgres://u:" X "@db/a",
    "AccountName=a;AccountKey=" X,
    PEM("BEGIN") "\n" X "\r\npod | " X "==\n" PEM("END"),
    PEM("BEGIN") "\\n" X "\\n" PEM("END"),
};

static const char *const ordinary[] = {
    "FATAL:  password authentication failed for user \"postgres\"",
    "ERROR:  duplicate key value violates unique constraint \"t_pkey\"",
    "DETAIL:  Key (id)=(1) already exists.",
    "fe_sendauth: no password supplied",
    "Failed system call was shmget(key=5432001, size=56, 03600).",
    "NoSuchKey: The specified key does not exist.",
    "could not load private key file \"server.key\": No such file or directory",
    "cat: /run/secrets/password: Permission denied",
    "sudo -u postgres psql --no-password app --command=VACUUM",
    "password_encryption=scram-sha-256 passfile=/a PWD=/b",
    "Sort Key: a",
    "PASS: all",
    "postgres://db/a?sslmode=require",
    "Connection reset db.test:5432",
    "index \"orders_id_key\": invalid page",
    "http://10.0.0.1:8008/patroni",
};

static void expect(const char *text, const char *wanted)
{
    OWNED_ARENA struct arena *arena = arena_new();

    ck_assert_str_eq(redact_text(arena, text, NULL), wanted);
}

START_TEST(the_context_gives_a_secret_away)
{
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t i = 0; i < countof(secret); i++)
        ck_assert_msg(strstr(redact_text(arena, secret[i], NULL), X) == NULL, "%s", secret[i]);
    ck_assert(redact_names_secret("repo1-cipher-pass") && redact_names_secret("WALG_S3_SSE_C"));
    ck_assert_str_eq(redact_argument(arena, "--password", "a b"), REDACTED);
    ck_assert_str_eq(redact_argument(arena, "-c", "a token=b c"), "a token=[redacted] c");
    ck_assert_str_eq(redact_argument(arena, "--token=a", "b"), "b");
}
END_TEST

START_TEST(diagnostics_survive_even_weak_passwords)
{
    redact_learn_environment((const char *const[]){"PGPASSWORD=postgres", "A_TOKEN=1",
                                                   "B_KEY=", "C_PASS=password", "D_PASS=543200",
                                                   "E_PASS=authentic", "USER=duplicate", NULL});
    for (size_t i = 0; i < countof(ordinary); i++)
        expect(ordinary[i], ordinary[i]);
    expect("password=postgres 543200 01.543200 authentic",
           "password=[redacted] [redacted] 01.543200 [redacted]");
}
END_TEST

START_TEST(a_learned_value_is_removed_in_every_spelling)
{
    static const char *const spellings[] = {
        "o'ne:/\"1",   "o%27ne%3A%2F%221", "o%27ne%3a%2f%221", "o''ne:/\"1", "o'\\''ne:/\"1",
        "o'ne\\:/\"1", "o'ne:/\\\"1",      "t%77o-222",        "two-222",    "line-three",
        "four-444",    "five 555",         "six-6666"};

    redact_learn_environment(
        (const char *const[]){"PGPASSWORD=o'ne:/\"1", "DATABASE_URL=postgres://u:t%77o-222@db",
                              "A_KEY=a\nline-three", "SSH_KEY=/dev/null", NULL});
    redact_learn_command((const char *const[]){"tool", "--token", "four-444", NULL});
    redact_learn_from(
        "{\"A_KEY\": \"five 555\", \"REGION\": \"north-1\", \"B_KEY\": \"six-6666\"}");
    for (size_t i = 0; i < countof(spellings); i++)
        expect(spellings[i], REDACTED);
    expect("/dev/null north-1", "/dev/null north-1");
}
END_TEST

START_TEST(a_stream_holds_little_and_never_shows_half_a_line)
{
    OWNED_REDACT_STREAM struct redact_stream stream = redact_stream(100, NULL);

    for (int i = 0; i < 100000; i++)
        redact_stream_add(&stream, X, strlen(X));
    ck_assert_uint_le(stream.held.capacity, 1024);
    redact_stream_add(&stream, "\n\tmore\nne\0xt\nhalf", 17);
    ck_assert_str_eq(buffer_text(&stream.ready),
                     "[ordeal] left out a message of more than 100 bytes\nnext\n");
}
END_TEST

static const char *in_pieces(struct arena *arena, const char *text, size_t held, size_t longest,
                             uint64_t *random)
{
    OWNED_REDACT_STREAM struct redact_stream stream = redact_stream(held, NULL);

    for (size_t left = strlen(text), length; left > 0; left -= length, text += length) {
        length = 1 + random_next(random) % MIN(longest, left);
        redact_stream_add(&stream, text, length);
    }
    redact_stream_flush(&stream);
    return arena_strdup(arena, buffer_text(&stream.ready));
}

static const char *noise(struct arena *arena, uint64_t *random)
{
    static const char *const parts[] = {"'",    "\"",       "$",     "\\",  " ",         "\n",
                                        "\n\t", "\r",       "=",     ":",   "@",         "?",
                                        "://",  "password", "token", "--",  "-u ",       "set ",
                                        "a.b",  "param",    "\xC3",  "md5", ("known-" X)};
    const char *text = "";

    for (uint64_t left = random_next(random) % 20; left > 0; left--)
        text = arena_printf(arena, "%s%s", text, parts[random_next(random) % countof(parts)]);
    return text;
}

START_TEST(random_texts_lose_their_secrets_however_they_are_split)
{
    redact_learn("known-" X);
    for (unsigned seed = 1; seed <= 3000; seed++) {
        OWNED_ARENA struct arena *arena = arena_new();
        uint64_t random = seed;
        const char *before = noise(arena, &random), *after = noise(arena, &random);
        const char *kept = ordinary[random_next(&random) % countof(ordinary)];
        const char *text = arena_printf(arena, "%s %s %s.\n%s", before,
                                        secret[seed % countof(secret)], after, kept);
        const char *whole = redact_text(arena, text, NULL);
        const char *tight = in_pieces(arena, text, 90, 1, &random);

        ck_assert_msg(strstr(whole, X) == NULL && strstr(whole, kept) != NULL,
                      "seed %u: %s\nbecame %s", seed, text, whole);
        ck_assert_msg(strcmp(in_pieces(arena, text, 4096, 1, &random), whole) == 0 &&
                          strcmp(in_pieces(arena, text, 4096, 40, &random), whole) == 0 &&
                          strcmp(in_pieces(arena, text, 90, 200, &random), tight) == 0,
                      "seed %u: a split matters in %s", seed, text);
    }
}
END_TEST

TEST_MAIN("redact", 60, NULL, NULL, the_context_gives_a_secret_away,
          diagnostics_survive_even_weak_passwords, a_learned_value_is_removed_in_every_spelling,
          a_stream_holds_little_and_never_shows_half_a_line,
          random_texts_lose_their_secrets_however_they_are_split)
