/* SPDX-License-Identifier: MIT */
#include "lib/base/redact.h"
#include "lib/pg/pg_secrets.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/cli/command.h"
#include "topologies/ssh/secret.h"

int main(int argc, char **argv)
{
    terminal_filter_output();
    pg_secrets_learn_own();
    redact_learn_command((const char *const *) argv);
    secret_take_environment();
    return command_main(argc, argv);
}
