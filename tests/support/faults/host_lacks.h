/* SPDX-License-Identifier: MIT */
/*
 * What a host may lack, taken from this process and given back. The process must have a mount
 * namespace of its own.
 */
#ifndef ORDEAL_TESTS_SUPPORT_HOST_LACKS_H
#define ORDEAL_TESTS_SUPPORT_HOST_LACKS_H

/* No cgroup hierarchy is mounted. */
void lack_cgroups(bool lacks);
/* They are mounted read-only, as in a container. */
void lack_writable_cgroups(bool lacks);
/* No program is on PATH. */
void lack_programs(bool lacks);
/* It is root, but only with the capabilities by which an agent manages its server. */
void lack_capabilities(bool lacks);
/* It is a user who owns nothing, and has no network. */
void lack_all_access(bool lacks);

#endif
