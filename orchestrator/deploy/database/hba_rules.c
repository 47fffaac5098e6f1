/* SPDX-License-Identifier: MIT */
#include "orchestrator/deploy/database/hba_rules.h"

#include <arpa/inet.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/text.h"
#include "lib/data/json.h"
#include "orchestrator/deploy/database/hba_text.h"

enum { NAME_LENGTH_MAX = 63 };

/* In this order, so that the least of a rule's fields is the rule's. */
enum match { MATCH_NO, MATCH_MAYBE, MATCH_YES };

struct address {
    size_t size; /* 0: not an address */
    unsigned char bytes[sizeof(struct in6_addr)];
};

static struct address parse_address(const char *text)
{
    struct address address = {0};

    if (inet_pton(AF_INET, text, address.bytes) == 1)
        address.size = sizeof(struct in_addr);
    else if (inet_pton(AF_INET6, text, address.bytes) == 1)
        address.size = sizeof(struct in6_addr);
    return address;
}

static enum match match_if(bool condition)
{
    return condition ? MATCH_YES : MATCH_NO;
}

static enum match match_address(const json_t *rule, const struct hba_login *login)
{
    const char *text = json_text(rule, "address", "");
    struct address network = parse_address(text);
    struct address mask = parse_address(json_text(rule, "netmask", ""));

    if (login->address == NULL || strcmp(text, "all") == 0)
        return MATCH_YES;
    if (network.size == 0)
        return MATCH_MAYBE;
    struct address client = parse_address(login->address);
    for (size_t i = 0; i < client.size; i++)
        if (((client.bytes[i] ^ network.bytes[i]) & mask.bytes[i]) != 0)
            return MATCH_NO;
    return match_if(client.size == network.size);
}

static enum match match_type(const char *type, const struct hba_login *login)
{
    if (login->address == NULL)
        return match_if(strcmp(type, "local") == 0);
    return match_if(
        text_is_one_of(type, (const char *[]){"host", "hostnogssenc",
                                              login->tls ? "hostssl" : "hostnossl", NULL}));
}

static enum match match_database(const char *word, const struct hba_login *login)
{
    if (login->database == NULL || strcmp(word, "replication") == 0)
        return match_if(login->database == NULL && strcmp(word, "replication") == 0);
    if (text_is_one_of(word, (const char *[]){"sameuser", "samerole", "samegroup", NULL}))
        return match_if(strcmp(login->database, login->user) == 0);
    if (word[0] == '/')
        return MATCH_MAYBE;
    return match_if(text_is_one_of(word, (const char *[]){"all", login->database, NULL}));
}

/* Ordeal's roles are members of no other role. */
static enum match match_user(const char *word, const struct hba_login *login)
{
    if (word[0] == '/')
        return MATCH_MAYBE;
    return match_if(strcmp(word, "all") == 0 || strcmp(word + (word[0] == '+'), login->user) == 0);
}

static enum match match_any(const json_t *words, const struct hba_login *login,
                            enum match (*match)(const char *, const struct hba_login *))
{
    enum match best = MATCH_NO;

    for (size_t i = 0; i < json_array_size(words); i++) {
        enum match found = match(json_string_value(json_array_get(words, i)), login);
        best = found > best ? found : best;
    }
    return best;
}

static enum match match_rule(const json_t *rule, const struct hba_login *login)
{
    enum match least = MATCH_YES;
    const enum match fields[] = {
        match_type(json_text(rule, "type", ""), login), match_address(rule, login),
        match_any(json_object_get(rule, "database"), login, match_database),
        match_any(json_object_get(rule, "user_name"), login, match_user)};

    for (size_t i = 0; i < countof(fields); i++)
        least = fields[i] < least ? fields[i] : least;
    return least;
}

static bool takes_password(const json_t *rule)
{
    return !json_flag(rule, "clientcert", false) &&
           text_is_one_of(json_text(rule, "auth_method", ""),
                          (const char *[]){"scram-sha-256", "md5", "password", "trust", NULL});
}

const char *hba_method(const json_t *rules, const struct hba_login *login)
{
    for (size_t i = 0; i < json_array_size(rules); i++) {
        const json_t *rule = json_array_get(rules, i);
        enum match match = match_rule(rule, login);

        if (match == MATCH_YES || (match == MATCH_MAYBE && takes_password(rule)))
            return takes_password(rule) ? json_text(rule, "auth_method", NULL) : NULL;
    }
    return NULL;
}

bool hba_admits(const json_t *rules, const struct hba_login *login)
{
    return hba_method(rules, login) != NULL;
}

/* "" if the field is a list of several. */
static const char *only_name(const json_t *rule, const char *field)
{
    const json_t *names = json_object_get(rule, field);

    return json_array_size(names) == 1 ? json_string_value(json_array_get(names, 0)) : "";
}

static bool admits_remote_clients(const json_t *rule, const json_t *own_roles)
{
    return !text_is_one_of(json_text(rule, "address", ""),
                           (const char *[]){"", "127.0.0.0", "127.0.0.1", "::1", "localhost",
                                            "samehost", NULL}) &&
           strcmp(json_text(rule, "auth_method", ""), "reject") != 0 &&
           strcmp(only_name(rule, "database"), "replication") != 0 &&
           json_object_get(own_roles, only_name(rule, "user_name")) == NULL;
}

bool hba_requires_certificates(const json_t *rules, const json_t *own_roles)
{
    bool found = false;

    for (size_t i = 0; i < json_array_size(rules); i++) {
        const json_t *rule = json_array_get(rules, i);

        if (json_flag(rule, "clientcert", false) ||
            strcmp(json_text(rule, "auth_method", ""), "cert") == 0)
            found = true;
        else if (admits_remote_clients(rule, own_roles))
            return false;
    }
    return found;
}

const char *hba_token(struct arena *arena, const char *name)
{
    bool is_plain = name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_")] == '\0' &&
                    !text_is_one_of(name, (const char *[]){"all", "replication", "sameuser",
                                                           "samerole", "samegroup", NULL});

    return is_plain ? name : arena_printf(arena, "\"%s\"", name);
}

const char *hba_rule(struct arena *arena, const struct hba_login *login)
{
    const char *database =
        login->database == NULL ? "replication" : hba_token(arena, login->database);
    const char *names = arena_printf(arena, "%s %s", login->any_database ? "all" : database,
                                     hba_token(arena, login->user));

    if (login->address == NULL)
        return arena_printf(arena, "local %s scram-sha-256 " HBA_MARK, names);
    return arena_printf(arena, "%s %s %s/%zu scram-sha-256 " HBA_MARK,
                        login->tls ? "hostssl" : "host", names, login->address,
                        8 * parse_address(login->address).size);
}

bool hba_can_name(const char *name)
{
    for (const char *at = name; *at != '\0'; at++)
        if ((unsigned char) *at < ' ' || *at == '"')
            return false;
    return name[0] != '\0' && name[0] != '/' && strlen(name) <= NAME_LENGTH_MAX;
}

const char *hba_refused_address(struct arena *arena, const char *message)
{
    const char *at = strstr(message, " 28000: ");

    if (at == NULL) /* a pooler passes the text on with a SQLSTATE of its own */
        at = strstr(message, "pg_hba.conf");
    while (at != NULL && *at != '\0') {
        size_t length = strspn(at, "0123456789abcdef.:");
        const char *word = arena_strndup(arena, at, length);

        if (parse_address(word).size > 0)
            return word;
        at += length > 0 ? length : 1;
        /* libpq names the server again before the message of its next attempt */
        if (strncmp(at, "; ", 2) == 0)
            at = strstr(at, " 28000: ");
    }
    return NULL;
}
