/* SPDX-License-Identifier: MIT */
#include "topologies/ssh/destination.h"

#include <ctype.h>
#include <string.h>

#include "lib/base/units.h"

static bool is_word(const char *text, const char *punctuation)
{
    for (const char *c = text; *c != '\0'; c++)
        if (!isalnum((unsigned char) *c) && strchr(punctuation, *c) == NULL)
            return false;
    return text[0] != '\0' && text[0] != '-';
}

/* Directory services have names such as ann@example.com and EXAMPLE\ann. */
bool ssh_user_is_valid(const char *user)
{
    return is_word(user, "._-+@\\");
}

/* Cuts `text` in place. False if something other than a port follows the brackets. */
static bool split_port(char *text, const char **ret_host, const char **ret_port)
{
    char *end = strchr(text, text[0] == '[' ? ']' : ':');

    *ret_host = text;
    if (end == NULL || (text[0] != '[' && end != strrchr(text, ':')))
        return true;
    if (text[0] == '[') {
        *ret_host = text + 1;
        *end++ = '\0';
    }
    if (*end != ':')
        return *end == '\0';
    *end = '\0';
    *ret_port = end + 1;
    return true;
}

static const char *parse(char *text, struct ssh_destination *destination)
{
    char *at = strrchr(text, '@');
    const char *port = NULL;

    if (at != NULL) {
        *at = '\0';
        destination->user = text;
    }
    if (at != NULL && !ssh_user_is_valid(text))
        return "user name";
    if (!split_port(at != NULL ? at + 1 : text, &destination->host, &port) ||
        !is_word(destination->host, "._-+:%"))
        return "host name";
    if (port != NULL && (units_integer(port, &destination->port, NULL) != STATUS_OK ||
                         destination->port < 1 || destination->port > UINT16_MAX))
        return "port";
    return NULL;
}

enum status ssh_destination_parse(struct arena *arena, const char *text,
                                  struct ssh_destination *ret_destination, struct error *err)
{
    struct ssh_destination destination = {0};
    const char *invalid = parse(arena_strdup(arena, text), &destination);

    if (invalid != NULL) {
        error_set(err, STATUS_INVALID, "invalid %s in SSH destination \"%s\"", invalid, text);
        error_hint(err, "Write [USER@]HOST[:PORT], or [USER@][ADDRESS]:PORT for IPv6.");
        return STATUS_INVALID;
    }
    *ret_destination = destination;
    return STATUS_OK;
}
