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

#endif
