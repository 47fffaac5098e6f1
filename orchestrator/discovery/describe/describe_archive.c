/* SPDX-License-Identifier: MIT */
/*
 * The section `archive`. It has list-only unless a run could back up and restore with it. It is
 * commented out if the primary's settings are unknown, since it might then list another archive.
 */
#include <stdcountof.h>
#include <string.h>

#include "orchestrator/discovery/describe/describing.h"

static const struct {
    const char *name, *reason;
} obstacles[] = {
    {"environment", "the archiver's environment cannot be known without running archive_command; "
                    "as prefix, name a command that sets it and runs its arguments"},
    {"secret", "archive_command itself has a setting that may be a secret; put it in a file on the "
               "members and the first client, and name that as config"},
    {"config", "the archiver's settings were not found; name its file as config, or as prefix a "
               "command that sets its environment"},
    {"includes", "archive_command tells pgBackRest where its further configuration files are; "
                 "name their directory as includes"},
};

static const char *setup_problem(const struct found_archiver *archiver)
{
    for (size_t i = 0; i < countof(obstacles); i++)
        if (texts_has(archiver->obstacles, obstacles[i].name))
            return obstacles[i].reason;
    if (archiver->program == NULL)
        return "the archiver's program was not found; fill in its path";
    if (strcmp(archiver->tool, "pgbackrest") == 0 &&
        (archiver->stanza == NULL || strchr(archiver->stanza, '$') != NULL))
        return "the stanza was not found; fill in its name";
    return NULL;
}

static const char *member_problem(const struct describing *describing,
                                  const struct described_node *node)
{
    const struct found_archiver *wanted = &describing->primary->archiver;
    const struct found_archiver *own = &node->host->archiver;

    if (text_equals(own->program, wanted->program) && text_equals(own->config, wanted->config) &&
        text_equals(own->stanza, wanted->stanza) &&
        text_equals(texts_join(describing->arena, own->prefix, " "),
                    texts_join(describing->arena, wanted->prefix, " ")))
        return NULL;
    return arena_printf(describing->arena,
                        "%s does not archive with the same program and settings as the primary",
                        node->name);
}

/* The first client restores the backups. */
static const char *client_problem(const struct describing *describing)
{
    const struct described_node *client = &describing->nodes[describing->member_count];
    const struct found_host *primary = describing->primary;
    const struct texts *needed = &primary->archiver.needed;
    const char *server = arena_printf(describing->arena, "%s/postgres", primary->server->bin);
    struct texts missing = {0};

    if (found_path(client->host, server) == NULL)
        texts_include(describing->arena, &missing, server);
    for (size_t i = 0; i < needed->count; i++)
        if (found_path(client->host, needed->items[i]) == NULL)
            texts_include(describing->arena, &missing, needed->items[i]);
    if (missing.count == 0)
        return NULL;
    return arena_printf(describing->arena, "backups are restored on %s, which lacks %s%s",
                        client->name, texts_join(describing->arena, missing, ", "),
                        primary->server->container_data != NULL
                            ? "; that host needs them outside any container"
                            : "");
}

static const char *repository_problem(const struct describing *describing)
{
    const char *repository = describing->primary->archiver.repository;
    const char *identity = found_path(describing->primary, repository);

    for (size_t i = 0; repository != NULL && i <= describing->member_count; i++)
        if (identity == NULL ||
            !text_equals(identity, found_path(describing->nodes[i].host, repository)))
            return arena_printf(describing->arena,
                                "the repository %s does not seem to be shared with %s", repository,
                                describing->nodes[i].name);
    return NULL;
}

static const char *restore_problem(const struct describing *describing)
{
    const char *problem = NULL;

    if (texts_has(describing->primary->archiver.obstacles, "repository-host"))
        return "pgBackRest before 2.55 takes backups only on its repository host, and Ordeal takes "
               "them on the primary";
    for (size_t i = 0; i < describing->member_count && problem == NULL; i++)
        problem = member_problem(describing, &describing->nodes[i]);
    if (problem == NULL)
        problem = client_problem(describing);
    return problem != NULL ? problem : repository_problem(describing);
}

static void describe_absence(struct describing *describing)
{
    const struct found_settings *settings = &describing->primary->settings;

    if (settings->archive_library != NULL)
        draft_guess(describing->draft, "archive",
                    "left out, because WAL is archived by an archive_library");
    else if (texts_has(describing->primary->archiver.obstacles, "wal-e"))
        draft_guess(describing->draft, "archive",
                    "left out, because archive_command runs WAL-E, which is not supported; Spilo "
                    "uses WAL-G if its environment has USE_WALG=true");
    else if (settings->archive_command != NULL)
        draft_guess(describing->draft, "archive",
                    "left out, because neither WAL-G nor pgBackRest was found in archive_command");
    else
        draft_comment(describing->draft,
                      "Once WAL is archived, `ordeal init --update` adds the section archive.");
}

void describe_archive(struct describing *describing)
{
    const struct found_archiver *archiver = &describing->primary->archiver;
    struct draft *draft = describing->draft;

    if (archiver->tool == NULL || describing->primary->settings.archive_library != NULL) {
        describe_absence(describing);
        return;
    }
    const char *problem = setup_problem(archiver);
    const char *no_restore = restore_problem(describing);
    draft_comment(draft, "Each run that checks the archive adds a base backup to it.");
    if (problem != NULL)
        draft_guess(draft, "archive", "commented out, because %s", problem);
    else if (archiver->wrapper != NULL)
        draft_guess(draft, "archive", "read from the script %s, which Ordeal will bypass",
                    archiver->wrapper);
    if (problem == NULL && no_restore != NULL)
        draft_guess(draft, "archive",
                    "has list-only, so no backup is tested, because %s. To test backups, provide "
                    "that and remove list-only before you deploy",
                    no_restore);
    if (archiver->inherited != NULL)
        draft_guess(draft, "archive",
                    "the containers' environment sets %s; the archiver's files on %s must have "
                    "those settings",
                    archiver->inherited, describing->nodes[describing->member_count].name);
    draft->commented_out = problem != NULL;
    draft_section(draft, "archive");
    draft_text(draft, "tool", archiver->tool);
    if (archiver->prefix.count > 0)
        draft_list(draft, "prefix", &archiver->prefix);
    draft_text(draft, "program", archiver->program != NULL ? archiver->program : "PATH");
    draft_text(draft, "config", archiver->config);
    draft_text(draft, "stanza", archiver->stanza);
    draft_text(draft, "files", archiver->repository);
    if (no_restore != NULL)
        draft_line(draft, "list-only: yes");
}
