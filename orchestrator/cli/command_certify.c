/* SPDX-License-Identifier: MIT */
/* `ordeal certify` */
#include <poll.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "orchestrator/base/directories.h"
#include "orchestrator/certificate/certification.h"
#include "orchestrator/certificate/render.h"
#include "orchestrator/cli/files.h"
#include "orchestrator/deploy/consent.h"
#include "orchestrator/reports/report.h"

enum { DAYS_DEFAULT = 90, DAYS_MAX = 3650, ANSWER_POLL_MS = 50 };

struct certifying {
    struct arena *arena;
    const struct invocation *invocation;
    struct certification_options options;
};

static enum status options_of_run(void *argument, const struct scenario *scenario,
                                  struct engine_options *ret_options, struct error *err)
{
    const struct certifying *self = argument;

    *ret_options = (struct engine_options){.topology = self->options.topology,
                                           .scenario = scenario,
                                           .certifying = true,
                                           .production = self->options.production,
                                           .risk_all_data = self->options.risk_all_data,
                                           .verbose = invocation_flag(self->invocation, "verbose")};
    return files_seed(self->invocation, scenario, &ret_options->seed, err);
}

static enum status require_idle(void *argument, const char *run, struct error *err)
{
    const struct certifying *self = argument;

    return files_require_idle(self->arena, self->options.topology, run, err);
}

/* A question on a redirected stderr would not be seen. Ctrl-C is blocked, so it is polled for. */
static enum status confirm(void *argument, struct error *err)
{
    const struct certifying *self = argument;

    if (invocation_flag(self->invocation, "yes") || !isatty(STDIN_FILENO) || !isatty(STDERR_FILENO))
        return STATUS_OK;
    consent_print_question(
        arena_printf(self->arena, "Inject these faults into %s?", self->options.topology->name));
    while (poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, 0) == 0)
        if (engine_take_signal(ANSWER_POLL_MS)) {
            fputc('\n', stderr);
            return error_set(err, STATUS_ABORTED, "interrupted; nothing was changed");
        }
    return consent_read_answer(err);
}

/* ---- the command line ---- */

static enum status read_flags(struct arena *arena, const struct invocation *invocation,
                              struct certification_options *options, struct error *err)
{
    enum status status = files_number(invocation, "days", 1, DAYS_MAX, &options->days, err);
    const char *list;

    for (size_t i = 0;
         status == STATUS_OK && (list = invocation_repeated(invocation, "without", i)) != NULL; i++)
        status = waivers_parse(arena, list, &options->waivers, err);
    options->waivers.by = files_user(arena);
    options->production = invocation_flag(invocation, "production");
    options->risk_all_data = invocation_flag(invocation, "risk-all-data");
    options->retry = invocation_flag(invocation, "retry");
    options->directory = invocation_option(invocation, "output");
    if (status == STATUS_OK && (options->directory == NULL || options->directory[0] == '\0'))
        return error_set(err, STATUS_USAGE,
                         "certify needs -o DIR, the directory of the certificate");
    return status;
}

/* The default is the shipped file, even beside another of that name. */
static enum status read_profile(struct certifying *self, struct error *err)
{
    const char *name = invocation_option(self->invocation, "profile");
    struct scenario_file file = {0};

    if (name == NULL && (name = shipped_file(self->arena, SHIPPED_SCENARIOS, "standard")) == NULL)
        return error_set(err, STATUS_NOT_FOUND, "the profile standard is not installed");
    enum status status = files_scenario(self->arena, name, self->options.topology, &file, err);
    self->options.profile = file.profile;
    if (status != STATUS_OK || file.profile != NULL)
        return status;
    error_set(err, STATUS_USAGE, "%s is a scenario, not a profile", name);
    error_hint(err, "List it in a file with `schema: ordeal/profile-1`.");
    return STATUS_USAGE;
}

static enum status read_options(struct certifying *self, struct error *err)
{
    struct topology *topology = NULL;

    if (invocation_flag(self->invocation, "url"))
        return files_refuse_url(err);
    TRY(read_flags(self->arena, self->invocation, &self->options, err));
    TRY(files_topology(self->arena, self->invocation, &topology, err));
    self->options.topology = topology;
    TRY(read_profile(self, err));
    return files_run_id(self->arena, "certify", &self->options.session, err);
}

static void print_certificate(const struct certifying *self, const struct certificate *certificate)
{
    OWNED_BUFFER struct buffer text = BUFFER(REPORT_BYTES);

    if (invocation_flag(self->invocation, "json")) {
        files_print_json(certificate->source);
        return;
    }
    if (invocation_flag(self->invocation, "verbose"))
        certificate_text(certificate, &text);
    else
        certificate_brief(certificate, &text);
    if (certificate->verdict == CERTIFIED_INCOMPLETE)
        certificate_line(&text, "next",
                         "remove the cause and repeat the command with --retry, or waive a "
                         "part or a promise with --without NAME=REASON");
    printf("%scertificate %s/" CERTIFICATE_HTML "\n", buffer_text(&text), self->options.directory);
}

static int run_certify(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct certifying self = {.arena = arena,
                              .invocation = invocation,
                              .options = {.days = DAYS_DEFAULT,
                                          .runs = {.prepare = options_of_run, .argument = &self},
                                          .require_idle = require_idle,
                                          .confirm = confirm}};
    struct certificate certificate;
    struct error err = {0};
    int exit_code = EXIT_INTERNAL;

    if (read_options(&self, &err) != STATUS_OK)
        return command_fail(&err);
    if (certification_run(arena, &self.options, &certificate, &exit_code, &err) == STATUS_OK)
        print_certificate(&self, &certificate);
    else
        command_fail(&err);
    return exit_code;
}

static const struct command_option options[] = {
    OPTION_TOPOLOGY,
    {.name = "url",
     .group = FOR_URL,
     .value = "URL",
     .help = "refused: a certificate needs agents on all nodes"},
    {.name = "output",
     .letter = 'o',
     .value = "DIR",
     .help = "directory of the certificate: a new one, or one to resume (required)"},
    {.name = "profile", .value = "FILE", .help = "profile to run (default: standard)"},
    {.name = "without",
     .value = "NAME",
     .help = "waive a part, such as swap or lost-drive, or a promise, such as logins; may be "
             "repeated, or a list with commas, and may end in =REASON"},
    {.name = "days", .value = "N", .help = "days until the certificate expires (default: 90)"},
    {.name = "retry",
     .help = "run the inconclusive and unsupported scenarios in DIR again; the certificate shows "
             "every attempt"},
    {.name = "yes",
     .group = FOR_CONSENT,
     .letter = 'y',
     .help = "on a terminal, do not ask before the first fault"},
    OPTION_PRODUCTION,
    OPTION_RISK_ALL_DATA,
    OPTION_OWN_ARCHIVE,
    {.name = "json", .group = FOR_OUTPUT, .help = "print certificate.json instead of the summary"},
    OPTION_VERBOSE,
    {.name = NULL},
};

const struct command command_certify = {
    .name = "certify",
    .is_main = true,
    .arguments = "",
    .summary = "run a profile and issue a signed certificate",
    .text =
        "Runs the profile and writes certificate.json, its Ed25519 signature certificate.sig "
        "and certificate.html and certificate.md into DIR, with the runs as evidence. `ordeal "
        "verify` "
        "checks them. Before the first fault, it says what it will erase, and asks if it runs on a "
        "terminal.\n\n"
        "The certificate says PASS (exit code 0), FAIL (1) or INCOMPLETE (2). It is incomplete "
        "if a part or a stated promise was not tested, unless --without waives it. A waived "
        "part's scenarios are not run, and the certificate signs who waived what, and why. A "
        "cluster with asynchronous replication, or with an error in `ordeal doctor`, fails "
        "whatever its topology promises. That is said before the first fault, and the scenarios "
        "still run to show what is lost.\n\n"
        "After an interruption, the same command resumes: it keeps the finished scenarios, "
        "including those that failed, and cleans up and repeats the interrupted one. It "
        "refuses if the cluster, the topology or the profile has changed. After an upgrade, it "
        "also repeats the scenarios that have changed.",
    .options = options,
    .run = run_certify,
};
