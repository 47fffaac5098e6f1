/* SPDX-License-Identifier: MIT */
/* The texts of patroni.sh and patroni.py, which the agent runs, and the orchestrator through SSH.
 */
#ifndef ORDEAL_FAULTS_PATRONI_SCRIPTS_H
#define ORDEAL_FAULTS_PATRONI_SCRIPTS_H

extern const char patroni_sh[], patroni_py[];

/* Follows patroni_sh. The arguments are patroni_py, the data directory and an action. */
#define PATRONI_RUN "patroni_run \"$@\"\n"

#endif
