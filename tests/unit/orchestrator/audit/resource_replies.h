/* SPDX-License-Identifier: MIT */
/* Parts of a reply to postgres.preflight, for answer() of healthy_cluster.h. */
#ifndef ORDEAL_TESTS_UNIT_ORCHESTRATOR_AUDIT_RESOURCE_REPLIES_H
#define ORDEAL_TESTS_UNIT_ORCHESTRATOR_AUDIT_RESOURCE_REPLIES_H

#define OVERCOMMIT(mode, cgroup)                                                                   \
    "{'overcommit': {'mode': " #mode ", 'limit_bytes': 4096}, 'memory_limit_bytes': " #cgroup "}"

#define OOM(postmaster, backend, file)                                                             \
    "{'oom': {'postmaster': " #postmaster ", 'backend': " #backend ", 'adjust_file': " #file "}}"

/* 128 GiB of shared buffers in 256 GiB of memory. */
#define PAGES(connections, huge)                                                                   \
    "{'memory_bytes': 274877906944, 'pages': {'bytes': 4096, 'missing': 70, 'huge': " #huge "},"   \
    "'settings': {'shared_buffers': '16777216', 'huge_pages': 'try',"                              \
    "'max_connections': '" #connections "'}}"

#define MEMBERS(count, version)                                                                    \
    "{'multixact': {'members': " #count ", 'age': 9000000, 'freeze_max_age': 400000000},"          \
    "'version_number': " #version "}"

#define IDS_LEFT_OF(transaction, multixact)                                                        \
    "{'ids_left': {'transaction': " #transaction ", 'multixact': " #multixact "}}"

/* For the table of test_audit.c. */
#define RESOURCE_EXAMPLES                                                                            \
    {"overcommit", "= 1", NULL, STANDBY, FACT_SERVER, OVERCOMMIT(1, 4096), OVERCOMMIT(2, 4096)},     \
        {"overcommit",        "cgroup",           NULL, STANDBY, FACT_SERVER,                        \
         OVERCOMMIT(2, 4095), OVERCOMMIT(2, null)},                                                  \
        {"oom-postmaster", "adj 0", NULL, STANDBY, FACT_SERVER, OOM(0, 0, true), OOM(-1, -1, true)}, \
        {"oom-postmaster", "adj 5", NULL, STANDBY, FACT_SERVER, OOM(5, 0, true), OOM(0, 500, true)}, \
        {"oom-backends",     "adj -9",        NULL, STANDBY, FACT_SERVER,                            \
         OOM(-9, -9, false), OOM(-9, 0, true)},                                                      \
        {"oom-backends", "adj -1", NULL, STANDBY, FACT_SERVER, OOM(-1, -1, true), OOM(0, 0, false)}, \
        {"page-tables",     "26368 MiB",      NULL, STANDBY, FACT_SERVER,                            \
         PAGES(103, false), PAGES(102, false)},                                                      \
        {"page-tables",      "256000",         NULL, STANDBY, FACT_SERVER,                           \
         PAGES(1000, false), PAGES(1000, true)},                                                     \
        {"multixact-members",                                                                        \
         "25 %",                                                                                     \
         NULL,                                                                                       \
         PRIMARY,                                                                                    \
         FACT_SERVER,                                                                                \
         MEMBERS(1073741824, 180001),                                                                \
         MEMBERS(1073741823, 180001)},                                                               \
        {"multixact-members",                                                                        \
         "50 %",                                                                                     \
         NULL,                                                                                       \
         PRIMARY,                                                                                    \
         FACT_SERVER,                                                                                \
         MEMBERS(2147483648, 130001),                                                                \
         MEMBERS(2147483648, 190000)},                                                               \
        {"transaction-wraparound",                                                                   \
         "1073741823 are left",                                                                      \
         NULL,                                                                                       \
         PRIMARY,                                                                                    \
         FACT_SERVER,                                                                                \
         IDS_LEFT_OF(1073741823, 2000000000),                                                        \
         IDS_LEFT_OF(1073741824, 2000000000)},                                                       \
    {                                                                                                \
        "multixact-wraparound", "2000 are left", NULL, PRIMARY, FACT_SERVER,                         \
            IDS_LEFT_OF(2000000000, 2000), IDS_LEFT_OF(2000000000, 1073741824)                       \
    }

#endif
