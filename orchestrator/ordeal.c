/* SPDX-License-Identifier: MIT */
#include "orchestrator/base/terminal.h"
#include "orchestrator/cli/command.h"
#include "topologies/ssh/secret.h"

int main(int argc, char **argv)
{
    terminal_filter_output();
    secret_take_environment();
    return command_main(argc, argv);
}
