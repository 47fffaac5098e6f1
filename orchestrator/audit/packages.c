/* SPDX-License-Identifier: MIT */
#include "orchestrator/audit/packages.h"

#include <fnmatch.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/quote.h"

#define AS_ROOT "As root on that node, run "
#define APT "apt-get update && apt-get install -y "
#define DNF "dnf install -y "

const char *packages_postgres_fix(const struct facts *facts, const char *part)
{
    const char *bin = facts->topology->database.bin;
    int version = (int) facts->topology->database.version;

    if (bin == NULL)
        return NULL;
    if (fnmatch("/usr/pgsql-*", bin, 0) == 0)
        return arena_printf(facts->arena, AS_ROOT "`" DNF "postgresql%d-%s`.", version, part);
    if (fnmatch("/usr/lib/postgresql/*", bin, 0) == 0)
        return arena_printf(facts->arena, AS_ROOT "`" APT "--reinstall postgresql-%d`.", version);
    return NULL;
}

/* A name without a character set has that of the database's encoding. */
static const char *charmap_of(struct arena *arena, const struct preflight_locale *locale)
{
    static const struct {
        const char *pattern, *charmap;
    } spellings[] = {{"utf*8", "UTF-8"},          {"latin1", "ISO-8859-1"},
                     {"iso88591", "ISO-8859-1"},  {"latin2", "ISO-8859-2"},
                     {"iso88592", "ISO-8859-2"},  {"latin9", "ISO-8859-15"},
                     {"iso885915", "ISO-8859-15"}};
    const char *dot = strchr(locale->name, '.');
    const char *set =
        dot != NULL ? arena_strndup(arena, dot + 1, strcspn(dot + 1, "@")) : locale->encoding;

    for (size_t i = 0; i < countof(spellings); i++)
        if (fnmatch(spellings[i].pattern, set, FNM_CASEFOLD) == 0)
            return spellings[i].charmap;
    return NULL;
}

/* A locale in the archive file would be lost at the next upgrade of the package. */
const char *packages_locale_fix(struct arena *arena, const struct archive_needs_reply *host,
                                const struct preflight_locale *locale)
{
    const char *name = locale->name, *charmap = charmap_of(arena, locale);
    const char *source =
        arena_printf(arena, "%.*s%s", (int) strcspn(name, ".@"), name, strchrnul(name, '@'));
    const char *install =
        host->apt ? "`" APT "locales`, and then " : "`" DNF "glibc-locale-source`, and then ";

    if (charmap == NULL || name[0] == '-' || strpbrk(name, "/`") != NULL)
        return host->apt ? AS_ROOT "`" APT "locales-all`."
                         : AS_ROOT "`" DNF "glibc-all-langpacks`.";
    return arena_printf(arena, AS_ROOT "%s`localedef --no-archive -i %s -f %s %s`.",
                        host->locale_sources ? "" : install, quote_shell(arena, source), charmap,
                        quote_shell(arena, name));
}
