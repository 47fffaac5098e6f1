/* SPDX-License-Identifier: MIT */
#include "orchestrator/cli/recover_actions.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/os/output_filter.h"
#include "lib/os/process.h"
#include "orchestrator/cli/access.h"
#include "orchestrator/engine/steps/action.h"
#include "orchestrator/engine/steps/step.h"

enum status recover_actions_command(struct arena *arena, const struct invocation *invocation,
                                    const char *action, const char *const **ret_argv,
                                    struct error *err)
{
    struct topology_action given;
    const char *text;

    *ret_argv = NULL;
    for (size_t i = 0; (text = invocation_repeated(invocation, "undo", i)) != NULL; i++) {
        TRY(access_named_command(arena, "undo", text, &given, err));
        if (strcmp(given.name, action) == 0)
            *ret_argv = given.run;
    }
    return STATUS_OK;
}

static enum status list_owed(const struct recover_actions *self, struct owed_undos *ret_undos,
                             struct error *err)
{
    const struct event_action_owed *owed =
        self->record != NULL ? RECORD_FIRST(self->record, action_owed) : NULL;

    return owed_undos_list(self->arena,
                           owed != NULL ? owed->undo.cluster : owed_undo_cluster(self->topology),
                           ret_undos, err);
}

/* The command inherits stdout and stderr, which lead to the filter meanwhile. */
static enum status run_redacted(const struct process_spec *spec, struct error *err)
{
    OWNED_OUTPUT_FILTER struct output_filter filter = {0};
    OWNED_FD int output = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
    OWNED_FD int errors = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 0);

    if (output < 0 || errors < 0)
        return error_system(err, "could not redirect the output");
    TRY(output_filter_start(output, &filter, err));
    dup2(filter.input, STDOUT_FILENO);
    dup2(filter.input, STDERR_FILENO);
    enum status status = process_run(spec, NULL, err);
    dup2(output, STDOUT_FILENO);
    dup2(errors, STDERR_FILENO);
    return status;
}

static enum status settle_one(const struct recover_actions *self, const struct owed_undo *undo,
                              struct error *err)
{
    const char *name = owed_undo_name(self->arena, undo);
    struct process_spec spec = {.env = owed_undo_environment(self->arena, undo),
                                .directory = ".",
                                .timeout_ms = ACTION_MINUTES * INT64_C(60000),
                                .inherit_output = true};

    TRY(recover_actions_command(self->arena, self->invocation, undo->action, &spec.argv, err));
    if (owed_undo_has_keeper(undo) ||
        (spec.argv == NULL && !invocation_flag(self->invocation, "accept")))
        return STATUS_OK;
    fflush(stdout);
    if (spec.argv != NULL && run_redacted(&spec, err) != STATUS_OK)
        return error_context(err, "%s failed", name);
    TRY(owed_undo_settle(undo, err));
    printf("%s %s\n", name, spec.argv != NULL ? "succeeded" : "is accepted as done");
    return STATUS_OK;
}

static enum status reconcile(const struct recover_actions *self, struct error *err)
{
    return self->record != NULL ? owed_undos_reconcile(self->record, err) : STATUS_OK;
}

static enum status settle_all(const struct recover_actions *self, struct error *err)
{
    struct owed_undos undos = {0};

    TRY(reconcile(self, err));
    TRY(list_owed(self, &undos, err));
    EACH (undo, undos) {
        TRY(settle_one(self, undo, err));
        TRY(reconcile(self, err));
    }
    return STATUS_OK;
}

static bool succeeded(enum status status, const struct error *error)
{
    if (status != STATUS_OK)
        command_fail(error);
    return status == STATUS_OK;
}

bool recover_actions_settle(const struct recover_actions *self)
{
    struct error error = {0};

    return succeeded(settle_all(self, &error), &error);
}

bool recover_actions_report(const struct recover_actions *self)
{
    struct owed_undos undos = {0};
    struct error error = {0};
    enum status status = list_owed(self, &undos, &error);

    EACH (undo, undos)
        printf("%s is still owed\n  hint: %s\n", owed_undo_name(self->arena, undo),
               owed_undo_has_keeper(undo)
                   ? "A process of that run (ordeal-keeper) is alive and runs it. Wait for its end."
                   : "Add --undo 'NAME=COMMAND' to run it, or --accept if the action is undone.");
    return succeeded(status, &error) && undos.count == 0;
}
