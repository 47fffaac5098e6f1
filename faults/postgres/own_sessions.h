/* SPDX-License-Identifier: MIT */
/* Which sessions a fault may cancel or end. The conditions are for a row of pg_stat_activity. */
#ifndef ORDEAL_FAULTS_OWN_SESSIONS_H
#define ORDEAL_FAULTS_OWN_SESSIONS_H

/* Ordeal's sessions that control, sample and watch. No fault signals them. */
#define IS_CONTROL_SESSION                                                                         \
    " application_name ~"                                                                          \
    " '^ordeal[ -](amcheck|control|fault|lab|rebuild|rewind|sampler|verify|watch)'"
/* Those of the workload, and the clients of a fault, which are named after its uid. */
#define IS_LOAD_SESSION " application_name ~ '^ordeal(-load| [a-z0-9-]+)$'"

#define SESSIONS_PARAM(unless_given)                                                               \
    DEFAULT(CHOICE, sessions, unless_given, .choices = "all|ordeal",                               \
            .help = "ordeal: only the sessions of Ordeal's workload and stress workloads, and "    \
                    "none of the application's")

#endif
