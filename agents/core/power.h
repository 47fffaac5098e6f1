/* SPDX-License-Identifier: MIT */
/*
 * The topology's power driver: three programs that take a node away and bring it back. Only the
 * power agent has them.
 */
#ifndef ORDEAL_AGENTS_POWER_H
#define ORDEAL_AGENTS_POWER_H

#include "agents/core/session.h"

struct power {
    const char *const *off, *const *cut, *const *on; /* argv arrays; NULL: not there */
    size_t peer_count;
    const struct fault_peer *peers; /* the nodes that it may be used on */
    int64_t at_ns; /* when the node is to lose its power, in boot time here; 0: at once */
};

struct power power_of_session(const struct session *session);
/*
 * Can the programs that take a node away wait for an instant by themselves? They name "{at}" then,
 * and are started early, so that several nodes lose their power together although programs need a
 * while to start.
 */
bool power_waits(const struct power *power);
/* STATUS_UNSUPPORTED if one of the programs cannot be started. */
enum status power_check(const struct power *power, struct error *err);
/*
 * Run the program for `word` with "{node}" and "{at}" replaced; returns when it has ended, which is
 * when the node is in that state. `argument` is a struct power: this is fault_context.power.
 */
enum status power_call(void *argument, const char *word, const char *node, int64_t deadline_ns,
                       struct error *err);

#endif
