/* SPDX-License-Identifier: MIT */
#include "orchestrator/deploy/consent.h"

#include <ctype.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

#include "faults/allow_list.h"
#include "lib/data/list.h"

struct change {
    const char *where, *what;
};

void changes_add(struct arena *arena, struct changes *changes, const char *where, const char *what)
{
    for (size_t i = 0; i < changes->count; i++) {
        struct change *change = &changes->items[i];

        if (strcmp(change->what, what) == 0) {
            change->where = arena_printf(arena, "%s, %s", change->where, where);
            return;
        }
    }
    LIST_ADD(arena, *changes, .where = where, .what = what);
}

void changes_add_lines(struct arena *arena, struct changes *changes, const char *where,
                       const char *text)
{
    for (char *rest = arena_strdup(arena, text); rest != NULL;) {
        const char *line = strsep(&rest, "\n");

        if (*line != '\0')
            changes_add(arena, changes, where, line);
    }
}

static bool is_first_of_its_place(const struct changes *changes, size_t index)
{
    for (size_t i = 0; i < index; i++)
        if (strcmp(changes->items[i].where, changes->items[index].where) == 0)
            return false;
    return true;
}

void changes_print(const struct changes *changes)
{
    for (size_t i = 0; i < changes->count; i++) {
        if (!is_first_of_its_place(changes, i))
            continue;
        printf("%s:\n", changes->items[i].where);
        for (size_t j = i; j < changes->count; j++)
            if (strcmp(changes->items[j].where, changes->items[i].where) == 0)
                printf("  %s\n", changes->items[j].what);
    }
    fflush(stdout);
}

void consent_print_question(const char *question)
{
    fprintf(stderr, "\n%s [y/N] ", question);
}

enum status consent_read_answer(struct error *err)
{
    char answer[64];

    if (fgets(answer, sizeof answer, stdin) == NULL) {
        fputc('\n', stderr);
        error_set(err, STATUS_REFUSED, "no answer; nothing was changed");
        error_hint(err, "Use --yes where nobody can answer, as in CI.");
        return STATUS_REFUSED;
    }
    answer[strcspn(answer, " \r\n")] = '\0';
    if (strcasecmp(answer, "y") == 0 || strcasecmp(answer, "yes") == 0)
        return STATUS_OK;
    return error_set(err, STATUS_REFUSED, "cancelled; nothing was changed");
}

enum status consent_ask(const char *question, bool yes, struct error *err)
{
    if (yes)
        return STATUS_OK;
    consent_print_question(question);
    return consent_read_answer(err);
}

static const char *who(struct arena *arena)
{
    const struct passwd *account = getpwuid(getuid());
    char host[256] = "";

    if (gethostname(host, sizeof host - 1) != 0)
        host[0] = '\0';
    char *text = arena_printf(arena, "%s@%s", account != NULL ? account->pw_name : "?", host);
    for (char *at = text; *at != '\0'; at++)
        if (!isgraph((unsigned char) *at))
            *at = '?';
    return text;
}

static const char *signature(struct arena *arena, bool yes)
{
    time_t now = time(NULL);
    struct tm utc;
    char when[32];

    strftime(when, sizeof when, "%F %R UTC", gmtime_r(&now, &utc));
    return arena_printf(arena, "by %s on %s, %s", who(arena), when,
                        yes ? "with `ordeal deploy --yes`" : "at the prompt of `ordeal deploy`");
}

static const char notice[] = "# `ordeal deploy` only adds to `allow`. Edit this file to restrict "
                             "faults; `--yes` then leaves it alone.\n";

const char *consent_policy(struct arena *arena, bool yes, bool target, const json_t *allow)
{
    const char *key = json_array_size(allow) > 0 ? "allow:\n" : "allow: []\n";

    return arena_printf(arena, "# Consent given %s.\n%sschema: ordeal/policy-1\ntarget: %s\n%s%s",
                        signature(arena, yes), notice, target ? "yes" : "no",
                        allow != NULL ? key : "", allow_list_lines(arena, allow));
}

const char *consent_entries(struct arena *arena, bool yes, const json_t *entries)
{
    return arena_printf(arena, "  # Added %s: the next %zu.\n%s", signature(arena, yes),
                        json_array_size(entries), allow_list_lines(arena, entries));
}

const char *consent_updated(struct arena *arena, const char *policy)
{
    static const char old[] =
        "# `ordeal deploy` never changes this file. Edit it to restrict faults.\n";
    const char *at = strstr(policy, old);

    if (at == NULL)
        return policy;
    return arena_printf(arena, "%.*s%s%s", (int) (at - policy), policy, notice, at + strlen(old));
}

const char *consent_for_production(struct arena *arena, const char *policy, bool target)
{
    static const char key[] = "\ntarget: ", mark[] = "\nproduction: yes\n";
    const char *value = strstr(policy, key);

    if (value == NULL)
        return policy;
    value += strlen(key);
    return arena_printf(arena, "%.*s%s%s%s", (int) (value - policy), policy, target ? "yes" : "no",
                        strchrnul(value, '\n'), strstr(policy, mark) == NULL ? mark + 1 : "");
}

bool consent_is_target(const struct topology_node *node)
{
    return node->roles != ROLE_POWER;
}
