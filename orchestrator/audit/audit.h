/* SPDX-License-Identifier: MIT */
/*
 * The audit of a cluster: a table of rules, each a pure function of the facts of one source.
 * `ordeal doctor` applies all of them, and a run's preflight those that are marked for it.
 */
#ifndef ORDEAL_ORCHESTRATOR_AUDIT_H
#define ORDEAL_ORCHESTRATOR_AUDIT_H

#include "orchestrator/audit/facts.h"

enum audit_severity {
    AUDIT_NOTE = -1, /* true of most clusters that are fine */
    AUDIT_WARNING,
    AUDIT_ERROR,  /* a run starts, but the promise cannot be kept or the verdict means nothing */
    AUDIT_REFUSAL /* no run starts */
};

/* What a warning puts at risk, in ascending order. */
enum audit_risk {
    RISK_OTHER,
    RISK_OUTAGE,
    RISK_DATA,
    RISK_SPLIT_BRAIN,
    RISK_RESTORE, /* the archive is of no use already */
    RISK_MEMBER,  /* an ordinary failover costs a member until it is repaired by hand */
    RISK_PROMISE  /* an ordinary failure can break a stated promise */
};

/* What a failover to the member of a finding would do. With any but the first, no PASS is
 * certified. */
enum audit_takeover {
    TAKEOVER_WORKS,
    TAKEOVER_FAILS, /* the application, or a part of it */
    TAKEOVER_UNSAFE /* it would damage data or the archive, or stop all commits */
};

/* The access to a cluster under which a rule applies. */
enum audit_access { WITH_AGENTS, WITH_EITHER, WITH_URL };

struct audit;
struct scenario;

/* What only some scenarios need. A finding of a rule with a need refuses just those. */
struct audit_need {
    const char *scenarios; /* which they are, for the user */
    bool only_limits;      /* they run with a warning, and their check says what it left out */
    bool (*is_of)(const struct scenario *scenario);
};

struct audit_rule {
    const char *id;                /* stable: journals and the JSON of `ordeal doctor` have it */
    const char *when;              /* a sentence for `doctor --rules`: what the rule finds */
    const struct audit_need *need; /* or NULL */
    enum fact_source source;
    enum audit_severity severity;
    enum audit_risk risk;
    enum audit_takeover takeover;
    enum audit_access access;
    bool preflight;
    bool of_durability;    /* asynchronous replication violates it */
    bool of_failure;       /* `check` is also called when asking for the fact failed */
    bool of_runs;          /* it keeps Ordeal from testing, and says nothing against the cluster */
    bool described;        /* a certificate shows its values in place of a warning */
    const char *why, *fix; /* sentences; a finding may bring a more exact fix */
    void (*check)(const struct audit *audit);
    /* Optional: false where the topology makes the rule pointless. */
    bool (*applies)(const struct facts *facts);
};

struct audit_finding {
    const struct audit_rule *rule;
    bool checked;     /* false: `text` says why the rule could not be applied */
    bool stops;       /* the scenarios that have the rule's need */
    const char *node; /* NULL: the whole cluster */
    const char *text, *fix;
    const char *lines; /* to copy into a file; not for a journal, as they may be secret; or NULL */
};

struct audit_findings {
    size_t count;
    struct audit_finding *items; /* in the arena of the facts */
};

/* Tables of rules, up to NULL. Each ends with a rule without an id. */
const struct audit_rule *const *audit_tables(void);
const struct audit_rule *audit_rule_find(const char *id);
/* Every rule, worst first. A fact that is not known gives an unchecked finding. */
struct audit_findings audit_all(const struct facts *facts);
/* The preflight's rules of one source, node by node. A fact that is not known gives nothing. */
struct audit_findings audit_preflight(const struct facts *facts, enum fact_source source);
/* The rules for what this scenario needs. A fact that is not known gives nothing. */
struct audit_findings audit_needs(const struct facts *facts, const struct scenario *scenario);
/* The rules with a `takeover`. A fact that is not known gives nothing. */
struct audit_findings audit_takeovers(const struct facts *facts);
/* "n1, n2: text" for the first of the findings that differ only in their node; NULL for the rest.
 */
const char *audit_joint_text(struct arena *arena, const struct audit_findings *findings,
                             const struct audit_finding *finding);
/* Does it keep a run from starting? `asynchronous`: the run is to show what that replication loses.
 */
bool audit_refuses(const struct audit_finding *finding, bool asynchronous);

/* An error about the cluster itself, and not about Ordeal's access, consent or runs. */
bool audit_is_cluster_error(const struct audit_finding *finding);

/* Why this member could not have a logical slot as promised; NULL if nothing is known against it.
 */
const char *slot_obstacle(const struct facts *facts, const struct ha_member *member);

/* ---- for the rules ---- */

struct audit {
    const struct facts *facts;
    const struct topology *topology;
    const struct audit_rule *rule;
    const struct topology_node *node; /* of a fact of one node; else NULL */
    const struct fact *fact;
    const struct postgres_preflight_reply *server; /* that fact, if it is FACT_SERVER and known */
    struct audit_findings *findings;
};

extern const struct audit_rule cluster_rules[], manager_rules[], server_rules[], host_rules[],
    rewind_rules[], archive_rules[], url_rules[], consumer_rules[], version_rules[],
    resource_rules[], need_rules[], member_rules[], site_rules[];

void audit_found(const struct audit *audit, const char *format, ...) PRINTF_LIKE(2, 3);
/* About another node than the fact's, or with another fix than the rule's; NULL keeps either. */
void audit_found_with(const struct audit *audit, const struct topology_node *node, const char *fix,
                      const char *format, ...) PRINTF_LIKE(4, 5);
void audit_found_lines(const struct audit *audit, const char *lines, const char *format, ...)
    PRINTF_LIKE(3, 4);
void audit_unchecked(const struct audit *audit, const char *format, ...) PRINTF_LIKE(2, 3);
/* Is it the replication login, under an HA manager that points the standbys without it? */
bool login_is_only_a_need(const struct audit *audit, const struct preflight_login *login);
/* A `check` that reports the failure of the fact, with its hint. */
void audit_failure(const struct audit *audit);

#endif
