/* SPDX-License-Identifier: MIT */
/* Rules about what only some scenarios need, mostly for a check that follows their faults. */
#include <string.h>

#include "orchestrator/audit/audit.h"
#include "orchestrator/audit/costs.h"
#include "orchestrator/audit/packages.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/scenario/scenario.h"
#include "topologies/archive/requests.h"

/* ---- which scenarios have a need ---- */

static bool runs_amcheck(const struct scenario *scenario)
{
    return values_is_true((struct values){scenario->checks}, "integrity.amcheck");
}

static bool restores(const struct scenario *scenario)
{
    return values_has((struct values){scenario->checks}, "restore");
}

static bool examines_restore(const struct scenario *scenario)
{
    return values_is_true((struct values){scenario->checks}, "restore.examine");
}

static bool lists_backups(const struct scenario *scenario)
{
    return restores(scenario) || values_has((struct values){scenario->checks}, "backup");
}

static bool logs_in_for_replication(const struct scenario *scenario)
{
    for (size_t i = 0; i < scenario->step_count; i++)
        if (scenario->steps[i].kind == STEP_FAULT &&
            scenario->steps[i].fault == fault_find("postgres.base-backup"))
            return true;
    return check_needing(scenario->checks, CHECK_NEEDS_LOGINS) != NULL;
}

static const char with_restore[] =
    "scenarios with the check restore, such as archive-and-primary-kill in the profile smoke";

static const struct audit_need for_integrity = {
    .scenarios = "scenarios with the check integrity, such as all of the profile smoke",
    .is_of = runs_amcheck};
static const struct audit_need for_replication = {
    .scenarios = "scenarios with the check admin-access or the fault postgres.base-backup, such as "
                 "connect-storm",
    .is_of = logs_in_for_replication};
static const struct audit_need for_listing = {
    .scenarios = "scenarios with the check backup or restore, such as archive-and-primary-kill in "
                 "the profile smoke",
    .is_of = lists_backups};
static const struct audit_need for_restore = {.scenarios = with_restore, .is_of = restores};
static const struct audit_need for_complete_restore = {
    .scenarios = with_restore, .only_limits = true, .is_of = restores};
static const struct audit_need for_examination = {
    .scenarios = with_restore, .only_limits = true, .is_of = examines_restore};

/* ---- the members ---- */

static void no_amcheck(const struct audit *audit)
{
    const char *fix = audit->topology->database.container_data != NULL
                          ? "Use an image that has PostgreSQL's contrib modules."
                          : packages_postgres_fix(audit->facts, "contrib");

    if (audit->server->amcheck != NULL && !audit->server->amcheck->available)
        audit_found_with(audit, NULL, fix, "PostgreSQL lacks the module amcheck");
}

/* The agent tries it last. The workload may have the same user. */
bool login_is_only_a_need(const struct audit *audit, const struct preflight_login *login)
{
    return audit->topology->database.replication_user != NULL &&
           login == &audit->server->logins.items[audit->server->logins.count - 1] &&
           !ha_may(audit->facts->ha->driver, HA_REPOINT);
}

static void no_replication_login(const struct audit *audit)
{
    EACH (login, audit->server->logins)
        if (!login->ok && login_is_only_a_need(audit, login))
            audit_found(audit, "user %s could not connect: %s", login->user,
                        login->error != NULL ? login->error : "no reason given");
}

/* ---- the restoring node ---- */

static bool has_archive(const struct facts *facts)
{
    return facts->topology->archive.tool != NULL;
}

static void no_scratch(const struct audit *audit)
{
    struct opt_int spare = costs_spare_mib(audit->facts);

    if (audit->fact->state == FACT_FAILED)
        audit_failure(audit);
    else if (!spare.known)
        audit_unchecked(audit, "the size of the data is unknown");
    else if (spare.value < 0)
        audit_found(audit, "%s", costs_scratch_text(audit->facts));
}

static const struct archive_needs_reply *host_of(const struct audit *audit)
{
    return REPLY_OF(audit->facts->arena, archive_needs, audit->fact->json);
}

static const struct postgres_preflight_reply *primary_of(const struct audit *audit)
{
    return facts_preflight(audit->facts, audit->facts->state.primary);
}

static void no_programs(const struct audit *audit)
{
    const struct topology_node *node = archiver_reader(audit->topology);
    const struct archive_needs_reply *host = host_of(audit);
    const struct texts preloaded = texts_of_argv(audit->topology->archive.restore_libraries);

    if (host->server_problem != NULL)
        audit_found_with(audit, node, packages_postgres_fix(audit->facts, "server"),
                         "the restoring node cannot run PostgreSQL %d: %s",
                         (int) audit->topology->database.version, host->server_problem);
    EACH (name, preloaded)
        if (texts_has(host->missing_libraries, *name))
            audit_found_with(audit, node,
                             "Install the package that has that library on the members.",
                             "the restoring node lacks %s of archive.restore-libraries", *name);
}

static void no_amcheck_for_restore(const struct audit *audit)
{
    const struct archive_needs_reply *host = host_of(audit);

    if (host->missing_libraries.items == NULL)
        audit_unchecked(audit, "the directory of PostgreSQL's libraries was not found");
    else if (texts_has(host->missing_libraries, "amcheck"))
        audit_found_with(audit, archiver_reader(audit->topology),
                         packages_postgres_fix(audit->facts, "contrib"),
                         "the restoring node lacks the module amcheck");
}

static bool restore_depends_on(const struct audit *audit, const char *database)
{
    const char *workload = audit->topology->database.workload.database;

    return strcmp(database, "postgres") == 0 ||
           (workload != NULL && strcmp(database, workload) == 0);
}

/* Reports each locale once. `seen` has those of earlier calls. */
static void find_locales(const struct audit *audit, bool essential, bool report, struct texts *seen)
{
    const struct archive_needs_reply *host = host_of(audit);
    const struct postgres_preflight_reply *server = primary_of(audit);
    struct arena *arena = audit->facts->arena;

    EACH (locale, server->locales) {
        bool icu = locale->icu && host->lacks_icu && !texts_has(*seen, "ICU");
        bool libc =
            texts_has(host->missing_locales, locale->name) && !texts_has(*seen, locale->name);

        if (restore_depends_on(audit, locale->database) != essential)
            continue;
        if (icu)
            LIST_ADD(arena, *seen, "ICU");
        if (libc)
            LIST_ADD(arena, *seen, locale->name);
        if (icu && report)
            audit_found_with(
                audit, archiver_reader(audit->topology),
                "Install the members' packages of PostgreSQL there, or build it with --with-icu.",
                "PostgreSQL on the restoring node lacks ICU, which database %s uses",
                locale->database);
        if (libc && report)
            audit_found_with(audit, archiver_reader(audit->topology),
                             packages_locale_fix(arena, host, locale),
                             "the restoring node lacks the locale %s, which database %s uses",
                             locale->name, locale->database);
    }
}

static void no_locale(const struct audit *audit)
{
    const struct postgres_preflight_reply *server = primary_of(audit);
    bool others = audit->rule->need->only_limits;
    struct texts seen = {0};

    if (server == NULL || server->locales.items == NULL) {
        audit_unchecked(audit, "the locales of the databases are unknown");
        return;
    }
    find_locales(audit, true, !others, &seen);
    find_locales(audit, false, others, &seen);
}

static const char install_contrib[] =
    "Install PostgreSQL's contrib modules, usually the package postgresql-contrib.";
static const char install_locale[] = "Install that locale on the restoring node.";

const struct audit_rule need_rules[] = {
    {.id = "amcheck",
     .when = "A member cannot load amcheck, which RPMs have in the contrib package. It stops "
             "scenarios with integrity, unless it has amcheck: no.",
     .source = FACT_SERVER,
     .need = &for_integrity,
     .why = "The check `integrity` runs amcheck on the member that is the primary at the end.",
     .fix = install_contrib,
     .check = no_amcheck},
    {.id = "replication-login",
     .when = "The replication user cannot log in, as in a recreated container. It stops scenarios "
             "with admin-access or postgres.base-backup.",
     .source = FACT_SERVER,
     .need = &for_replication,
     .why = "Some scenarios open replication connections. A recreated container can lose their "
            "rules in pg_hba.conf.",
     .fix = "Run `ordeal deploy`. For a role of your own, check its password file and pg_hba.conf.",
     .check = no_replication_login},
    {.id = "backup-list",
     .when = "The restoring node does not list the base backups within 30 s. If it fails, it stops "
             "scenarios with backup or restore.",
     .source = FACT_BACKUPS,
     .risk = RISK_RESTORE,
     .need = &for_listing,
     .of_failure = true,
     .why = "The base backups cannot be listed, so no scenario can check or restore the archive.",
     .fix = "Check program, prefix and config in the topology's archive section, and that the node "
            "with the role archive (or else client) has them and can read the store.",
     .check = audit_failure,
     .applies = has_archive},
    {.id = "scratch-space",
     .when = "archive.scratch is missing, or a test restore would not fit. It stops scenarios with "
             "restore.",
     .source = FACT_SCRATCH,
     .need = &for_restore,
     .of_failure = true,
     .why = "A test restore writes a copy of all data there.",
     .fix = COSTS_SCRATCH_HINT,
     .check = no_scratch,
     .applies = has_archive},
    {.id = "restore-programs",
     .when = "The restoring node lacks the cluster's version of PostgreSQL, or one of "
             "restore-libraries. It stops scenarios with restore.",
     .source = FACT_RESTORER,
     .need = &for_restore,
     .why = "A test restore starts a server on that node.",
     .fix = "Install the members' version of the PostgreSQL server at the path of database.bin.",
     .check = no_programs,
     .applies = has_archive},
    {.id = "restore-locale",
     .when = "The restoring node lacks the locale or ICU for postgres or the workload's database. "
             "It stops scenarios with restore.",
     .source = FACT_RESTORER,
     .need = &for_restore,
     .why = "The restored server would refuse Ordeal's connections.",
     .fix = install_locale,
     .check = no_locale,
     .applies = has_archive},
    {.id = "restore-other-locale",
     .when = "The restoring node lacks the locale or ICU for another database. It limits the check "
             "restore, which does not check that database.",
     .source = FACT_RESTORER,
     .need = &for_complete_restore,
     .why = "That database is restored, but cannot be checked.",
     .fix = install_locale,
     .check = no_locale,
     .applies = has_archive},
    {.id = "restore-amcheck",
     .when = "The restoring node lacks amcheck. It limits the check restore, which does not check "
             "tables and indexes.",
     .source = FACT_RESTORER,
     .need = &for_examination,
     .why = "The tables and indexes of the restored server cannot be checked.",
     .fix = install_contrib,
     .check = no_amcheck_for_restore,
     .applies = has_archive},
    {0},
};
