/* SPDX-License-Identifier: MIT */
/*
 * The description of a member: what decides how it would behave as the primary. It is a flat object
 * with a text for each fact, such as "settings.work_mem". A fact that is absent is at its default,
 * and one that is null could not be read. `doctor` compares the members' descriptions with each
 * other, and `verify` with those of a certificate.
 */
#ifndef ORDEAL_ORCHESTRATOR_AUDIT_MEMBER_H
#define ORDEAL_ORCHESTRATOR_AUDIT_MEMBER_H

#include "orchestrator/audit/audit.h"

/* ---- member.c: reading it ---- */

/* It is the primary, or a failover may promote it, if only as the last choice. */
bool member_may_lead(const struct ha_member *member);
/* After facts_ask_servers(): FACT_MEMBER, FACT_REWIND and FACT_SERVERS. */
void members_ask(struct facts *facts);
/* After facts_ask_members(): FACT_APPLICATION. */
void members_ask_application(struct facts *facts);
/* Empty if it is unknown. */
struct values member_description(const struct facts *facts, const struct node_facts *node);
/*
 * Does a login to it show what it would admit as the primary? A standby may have other rules.
 * Unless its rules as the primary are those of the present one, this then reports the audit as not
 * checked.
 */
bool member_answers_as_primary(const struct audit *audit, const struct topology_node *node);
/* Descriptions can be compared in their hidden values only if this is the same. */
const char *member_key_id(const struct facts *facts);
/* As an agent hides a value; NULL if the orchestrator's key cannot be read. */
const char *member_hidden(const struct facts *facts, const char *value);

/* ---- member_logs.c ---- */

/* Sets facts.logged_cause. It takes 6 s if a member does not stream, and fails only on an abort. */
enum status members_ask_logs(struct facts *facts, struct error *err);

/* ---- member_difference.c: what a difference means ---- */

enum member_trait {
    TRAIT_ROLE = 1,      /* it changes with the member's role, so no description has it */
    TRAIT_OWN = 2,       /* each member has its own */
    TRAIT_NAME = 4,      /* each cluster has its own */
    TRAIT_HARMLESS = 8,  /* a change cannot change a verdict */
    TRAIT_WRONG = 16,    /* this value is wrong, whatever the other members have */
    TRAIT_PRIMARY = 32,  /* the primary's value is the right one, even if the others agree */
    TRAIT_UNSURE = 64,   /* with TRAIT_WRONG: on all members, this value shows nothing */
    TRAIT_INTENDED = 128 /* with TRAIT_WRONG: on all members, it may be meant */
};

struct member_kind {
    const char *names; /* patterns, separated by blanks */
    const char *value; /* a pattern; NULL: any */
    unsigned traits;
    enum audit_takeover takeover;
    const char *breaks; /* what a failover to a member that differs would do */
    const char *fix;    /* NULL: the rule's */
};

/* The trial of its archive_command has not shown which program archives. */
bool member_archiver_is_unknown(struct values description);
/* False if the fact could not be read. Otherwise it has a value, or is at its default. */
bool member_knows(struct values description, const char *name);
/* Never NULL. `value` is NULL if the fact is absent. */
const struct member_kind *member_kind_of(const char *name, const char *value);
/* "work_mem", "library pg_trgm" */
const char *member_label(struct arena *arena, const char *name);
/* For people, and without the hashes of hidden values. */
const char *member_value_text(struct arena *arena, const char *value);
/* Of a fact with several lines, what `these` has and `others` lacks, and the reverse; else NULL. */
const char *member_rules_difference(struct arena *arena, const char *name, const char *these,
                                    const char *others);
/*
 * The value without what must differ between members: any of `words`, and with `addresses` also
 * the addresses in rules for logins. NULL for NULL.
 */
const char *member_general_value(struct arena *arena, const char *name, const char *value,
                                 struct texts words, bool addresses);

#endif
