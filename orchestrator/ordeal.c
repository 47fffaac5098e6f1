/* SPDX-License-Identifier: MIT */
#include "orchestrator/cli/command.h"
#include "topologies/ssh/secret.h"

int main(int argc, char **argv)
{
    secret_take_environment();
    return command_main(argc, argv);
}
