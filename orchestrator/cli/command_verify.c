/* SPDX-License-Identifier: MIT */
/* `ordeal verify DIR` */
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/audit/description.h"
#include "orchestrator/audit/objections.h"
#include "orchestrator/audit/site.h"
#include "orchestrator/certificate/render.h"
#include "orchestrator/certificate/verification.h"
#include "orchestrator/cli/files.h"
#include "orchestrator/doctor/doctor.h"
#include "orchestrator/reports/report.h"

static void print_certificate(const struct certificate *certificate, struct values withheld)
{
    OWNED_BUFFER struct buffer text = BUFFER(REPORT_BYTES);
    size_t missing = values_count(withheld);

    certificate_brief(certificate, &text);
    printf("%ssignature   valid, by %s; all %zu files%s are unchanged\n", buffer_text(&text),
           certificate->signer.name, values_count(certificate->files) - missing,
           missing > 0 ? " that are present" : "");
    EACH_KEY (name, withheld)
        printf("withheld    %s\n", name);
    fflush(stdout);
}

static void print_texts(const char *title, struct texts texts)
{
    if (texts.count > 0)
        puts(title);
    EACH (text, texts)
        printf("    %s\n", *text);
}

static void print_obstacle(const struct diagnosis *diagnosis)
{
    EACH (finding, diagnosis->findings) {
        if (!audit_refuses(finding, true))
            continue;
        printf("because of this (see `ordeal doctor`):\n    %s%s%s\n",
               finding->node != NULL ? finding->node : "", finding->node != NULL ? ": " : "",
               finding->text);
        return;
    }
}

static struct texts errors_of(struct arena *arena, const struct diagnosis *diagnosis)
{
    const struct objections objections =
        objections_of(arena, &diagnosis->findings, facts_asynchronous(diagnosis->facts));
    struct texts errors = {0};

    EACH (objection, objections)
        LIST_ADD(arena, errors, objection->text);
    return errors;
}

static bool is_unchanged(struct arena *arena, const struct diagnosis *diagnosis,
                         const struct certificate *certificate, bool other)
{
    const struct values now = {json_own(arena, description_of(diagnosis->facts))};
    const struct texts undescribed = site_undescribed(diagnosis->facts);
    struct description_changes changes =
        (other ? description_compare_by_role : description_compare)(
            arena, description_hidden_like(diagnosis->facts, certificate->description, now), now);

    if (other && topology_first(diagnosis->facts->topology, ROLE_PROXY | ROLE_DCS) != NULL)
        LIST_ADD(arena, changes.omitted, "the proxy and the DCS of another cluster");
    EACH (text, undescribed)
        LIST_ADD(arena, changes.omitted, *text);
    print_texts(other ? "this cluster DIFFERS from the one that was tested:"
                      : "the cluster has CHANGED since it was tested:",
                changes.changed);
    print_texts(other ? "these differences cannot change a verdict:"
                      : "these changes cannot change a verdict:",
                changes.harmless);
    print_texts("not compared:", changes.omitted);
    print_texts("these facts of the cluster could NOT be read:", changes.unknown);
    const struct texts errors = errors_of(arena, diagnosis);
    if (changes.unknown.count > 0 && errors.count == 0)
        print_obstacle(diagnosis);
    print_texts("the cluster could NOT be certified now (see `ordeal doctor`):", errors);
    if (changes.changed.count + changes.unknown.count + errors.count > 0)
        return false;
    printf("%s%s cluster is %s%s\n", changes.omitted.count > 0 ? "as far as it was compared, " : "",
           other ? "this" : "the", changes.harmless.count > 0 ? "otherwise " : "",
           other ? "like the one that was tested" : "unchanged since it was tested");
    return true;
}

static enum status verify(struct arena *arena, const struct invocation *invocation,
                          int *ret_exit_code, struct error *err)
{
    const char *ca = invocation_option(invocation, "ca"), *session = NULL;
    bool compare = invocation_flag(invocation, "topology");
    bool other = invocation_flag(invocation, "other-cluster");
    struct topology *topology = NULL;
    OWNED_JSON json_t *withheld =
        invocation_flag(invocation, "without-logs") ? json_object() : NULL;
    struct certificate certificate;

    if (other && !compare)
        return error_set(err, STATUS_USAGE,
                         "--other-cluster needs that cluster's topology with -t");
    if (ca == NULL && !compare)
        return error_set(err, STATUS_USAGE,
                         "verify needs --ca FILE, or a topology that names the CA");
    if (compare) {
        TRY(files_topology(arena, invocation, &topology, err));
        TRY(files_run_id(arena, "verify", &session, err));
    }
    TRY(verification_run(arena, invocation_argument(invocation, 0),
                         ca != NULL ? ca : topology->control.ca, time(NULL), withheld, &certificate,
                         err));
    print_certificate(&certificate, (struct values){withheld});
    bool production = invocation_flag(invocation, "production");
    bool same =
        !compare || is_unchanged(arena, doctor_examine(arena, topology, session, production),
                                 &certificate, other);
    *ret_exit_code = certificate_exit_code(&certificate);
    if (!same && *ret_exit_code == EXIT_PASS)
        *ret_exit_code = EXIT_INCONCLUSIVE;
    return STATUS_OK;
}

static int run_verify(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct error err = {0};
    int exit_code = EXIT_INTERNAL;

    return verify(arena, invocation, &exit_code, &err) == STATUS_OK ? exit_code
                                                                    : command_fail(&err);
}

static const struct command_option options[] = {
    {.name = "ca",
     .value = "FILE",
     .help = "the CA that you trust: ca.crt of the topology's PKI directory (default with -t)"},
    {.name = "topology",
     .letter = 't',
     .value = "FILE",
     .help = "also say whether this cluster has changed since the certification"},
    {.name = "other-cluster",
     .help = "with -t: the topology is another cluster's, so compare by role, and ignore names, "
             "addresses and the archive's location"},
    {.name = "without-logs",
     .help = "accept that runs lack their *.log files and report.html, and list those"},
    OPTION_PRODUCTION,
    {.name = NULL},
};

const struct command command_verify = {
    .name = "verify",
    .is_main = true,
    .arguments = "DIR",
    .minimum = 1,
    .maximum = 1,
    .summary = "check a certificate's signature and evidence",
    .text =
        "Checks that an orchestrator of the CA has signed the certificate in DIR, that it has "
        "not expired, and that no file in DIR was changed, removed or added. If any of that "
        "fails, the exit code is 4.\n\n"
        "For a genuine certificate the exit code is that of its verdict: 0 for PASS, 1 for FAIL "
        "and 2 for INCOMPLETE. With -t, a PASS gives 2 if the cluster cannot be examined, has an "
        "error in `ordeal doctor`, or "
        "has changed in a way that can change a verdict. Which node is the primary does not count "
        "as a change.",
    .options = options,
    .run = run_verify,
};
