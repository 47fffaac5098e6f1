/* SPDX-License-Identifier: MIT */
/* Rules about whether each member that can be promoted would work as the primary. */
#include <inttypes.h>
#include <string.h>

#include "lib/data/json.h"
#include "orchestrator/audit/member.h"

/* ---- differences ---- */

struct leader {
    const struct topology_node *node;
    bool primary;
    struct values description;
    /* Of the fact that is being compared: */
    const char *value;
    bool known;
};

struct comparison {
    const struct audit *audit;
    struct arena *arena;
    struct texts own_words; /* the members' names and addresses */
    size_t count;
    struct leader *items;
};

static struct comparison comparison_of(const struct audit *audit)
{
    const struct facts *facts = audit->facts;
    struct comparison self = {
        audit, facts->arena,
        .items = arena_array(facts->arena, facts->topology->node_count, sizeof *self.items)};

    for (size_t i = 0; i < facts->topology->node_count; i++) {
        const struct topology_node *node = facts->nodes[i].node;
        const struct ha_member *member = ha_member_of(&facts->state, node);
        const struct values description = member_description(facts, &facts->nodes[i]);

        if (member == NULL)
            continue;
        LIST_ADD(self.arena, self.own_words, node->address);
        LIST_ADD(self.arena, self.own_words, node->name);
        if (member_may_lead(member) && description.json != NULL)
            self.items[self.count++] =
                (struct leader){node, member->primary, .description = description};
    }
    return self;
}

static bool agree(const struct leader *one, const struct leader *other)
{
    return one->known && other->known &&
           (one->value == NULL || other->value == NULL ? one->value == other->value
                                                       : strcmp(one->value, other->value) == 0);
}

/* The members that have the same value as this one. Returns their number. */
static size_t group_of(const struct comparison *self, const struct leader *one,
                       const char **ret_names)
{
    size_t count = 0;

    EACH (other, *self)
        if (agree(one, other))
            *ret_names = count++ == 0
                             ? other->node->name
                             : arena_printf(self->arena, "%s, %s", *ret_names, other->node->name);
    return count;
}

/* The value that is neither wrong nor unknown, and that most members have, or else the primary. */
static const struct leader *reference_of(const struct comparison *self, const char *name)
{
    const struct leader *best = NULL;
    size_t best_rank = 0;

    EACH (leader, *self) {
        unsigned traits = member_kind_of(name, leader->value)->traits;
        const char *names = NULL;
        size_t rank = (traits & TRAIT_PRIMARY) != 0 ? 1 : 2 * group_of(self, leader, &names);

        rank += leader->primary + ((traits & TRAIT_WRONG) != 0 ? 0
                                   : (traits & TRAIT_OWN) != 0 ? 4
                                                               : 8) *
                                      self->count;
        if (leader->known && rank > best_rank) {
            best = leader;
            best_rank = rank;
        }
    }
    return best;
}

/* With another archiver, or none, all of its settings differ, too. */
static bool follows_from_program(const char *name, const struct leader *leader,
                                 const struct leader *reference)
{
    const char *own = values_text(leader->description, "archive.program");
    const char *usual = values_text(reference->description, "archive.program");

    return own != NULL && usual != NULL && strcmp(own, usual) != 0 &&
           !member_archiver_is_unknown(leader->description) &&
           !member_archiver_is_unknown(reference->description) &&
           strcmp(name, "archive.program") != 0 &&
           (strncmp(name, "archive.", strlen("archive.")) == 0 ||
            strncmp(name, "settings.archive_", strlen("settings.archive_")) == 0);
}

static const char *difference_text(const struct comparison *self, const char *name,
                                   const struct leader *leader, const struct leader *reference)
{
    const char *label = member_label(self->arena, name), *others = NULL;
    const char *rules = member_rules_difference(self->arena, name, leader->value, reference->value);
    const char *own = member_value_text(self->arena, leader->value);
    const char *usual = member_value_text(self->arena, reference->value);

    group_of(self, reference, &others);
    if (rules != NULL)
        return arena_printf(self->arena, "%s %s, unlike on %s", label, rules, others);
    if (strcmp(own, usual) == 0)
        return arena_printf(self->arena, "%s, which may hold a secret, is not the same as on %s",
                            label, others);
    return arena_printf(self->arena, "%s is %s, but %s on %s", label, own, usual, others);
}

/* A defect is one even if all members have it. A cluster may be meant to have no archive. */
static bool is_wrong_everywhere(const struct comparison *self, const struct member_kind *kind)
{
    return (kind->traits & TRAIT_WRONG) != 0 &&
           ((kind->traits & TRAIT_INTENDED) == 0 || self->audit->topology->archive.tool != NULL);
}

static void compare_fact(const struct comparison *self, const char *name)
{
    EACH (leader, *self) {
        leader->value = member_general_value(
            self->arena, name, values_text(leader->description, name), self->own_words, false);
        leader->known = leader->value != NULL || member_knows(leader->description, name);
    }
    const struct leader *reference = reference_of(self, name);
    EACH (leader, *self) {
        const struct member_kind *kind = member_kind_of(name, leader->value);
        bool usual = leader->known && agree(leader, reference);

        if (!leader->known || (kind->traits & TRAIT_OWN) != 0 ||
            kind->takeover != self->audit->rule->takeover ||
            follows_from_program(name, leader, reference) ||
            (usual && !is_wrong_everywhere(self, kind)))
            continue;
        const char *fact =
            usual ? arena_printf(self->arena, "%s is %s", member_label(self->arena, name),
                                 member_value_text(self->arena, leader->value))
                  : difference_text(self, name, leader, reference);
        /* No member has a value that is right, so none can be named as the one that differs. */
        if ((kind->traits & TRAIT_UNSURE) != 0 &&
            (member_kind_of(name, reference->value)->traits & TRAIT_UNSURE) != 0)
            audit_unchecked(self->audit, "whether the members use the same archive: %s", fact);
        else
            audit_found_with(self->audit, leader->node, kind->fix, "%s; %s%s", fact,
                             strncmp(name, "pending.", strlen("pending.")) == 0 ? ""
                             : leader->primary ? "with it as the primary, "
                                               : "after a failover to it, ",
                             kind->breaks);
    }
}

/* Each of the three rules reports the differences that have its `takeover`. */
static void differences(const struct audit *audit)
{
    const struct comparison self = comparison_of(audit);
    json_t *names = json_own(self.arena, json_object());

    EACH (leader, self)
        json_object_update_new(names, values_json(leader->description));
    EACH_KEY (name, (struct values){names})
        compare_fact(&self, name);
}

static void unread_facts(const struct audit *audit)
{
    const struct comparison self = comparison_of(audit);

    EACH (leader, self)
        EACH_KEY (name, leader->description)
            if (values_text(leader->description, name) == NULL)
                audit_unchecked(audit, "%s could not be read on %s", member_label(self.arena, name),
                                leader->node->name);
}

static void not_compared(const struct audit *audit)
{
    const struct facts *facts = audit->facts;

    audit_failure(audit);
    unread_facts(audit);
    for (size_t i = 0; i < facts->topology->node_count; i++) {
        const struct node_facts *node = &facts->nodes[i];
        const struct ha_member *member = ha_member_of(&facts->state, node->node);

        if (node->facts[FACT_MEMBER].state == FACT_FAILED && member != NULL && member->running)
            audit_found_with(audit, node->node, NULL, "the member was not compared: %s",
                             node->facts[FACT_MEMBER].problem);
    }
    if (facts->unread_databases > 0)
        audit_unchecked(audit,
                        "the extensions and libraries of %" PRId64 " databases were not read",
                        facts->unread_databases);
}

/* ---- replication ---- */

static const struct member_login *replication_login(const struct facts *facts,
                                                    const struct node_facts *from,
                                                    const struct topology_node *to)
{
    const struct postgres_describe_reply *own =
        REPLY_OF(facts->arena, postgres_describe, from->facts[FACT_MEMBER].json);
    const struct ha_rewind_logins_reply *managed =
        REPLY_OF(facts->arena, ha_rewind_logins, from->facts[FACT_REWIND].json);

    for (size_t i = 0; own != NULL && i < own->logins.count; i++)
        if (strcmp(own->logins.items[i].node, to->name) == 0)
            return &own->logins.items[i];
    for (size_t i = 0; managed != NULL && i < managed->logins.count; i++)
        if (strcmp(managed->logins.items[i].member, to->application_name) == 0)
            return managed->logins.items[i].replication;
    return NULL;
}

/* A cascading standby does not stream from the primary. */
static void check_replication_to(const struct audit *audit, const struct topology_node *to)
{
    const struct facts *facts = audit->facts;
    const char *refused = NULL, *error = NULL;

    for (size_t i = 0; i < facts->topology->node_count; i++) {
        const struct member_login *login = replication_login(facts, &facts->nodes[i], to);
        const struct ha_member *from = ha_member_of(&facts->state, facts->nodes[i].node);

        if (login == NULL || login->error == NULL || from == NULL || from->cascading)
            continue;
        if (!login->refused) {
            audit_unchecked(audit, "%s to %s: %s", from->node->name, to->name, login->error);
            continue;
        }
        refused = refused == NULL ? from->node->name
                                  : arena_printf(facts->arena, "%s, %s", refused, from->node->name);
        error = login->error;
    }
    if (refused != NULL)
        audit_found_with(audit, to, NULL,
                         "%s cannot log in to it for replication (%s); after a failover to it, "
                         "commits could wait forever for a standby",
                         refused, error);
}

static void replication_logins(const struct audit *audit)
{
    const struct ha_state *state = &audit->facts->state;

    for (size_t i = 0; i < state->count; i++)
        if (member_may_lead(&state->members[i]) && state->members[i].running &&
            member_answers_as_primary(audit, state->members[i].node))
            check_replication_to(audit, state->members[i].node);
}

/* ---- the application ---- */

static bool has_programs(const struct facts *facts)
{
    return facts->topology->load.programs != NULL;
}

/* NULL if the logins could not be tried; the fact then has the reason. */
static const struct user_load_logins_reply *logins_of(const struct audit *audit, const char *load)
{
    const struct values reply = values_in((struct values){audit->fact->json}, load);

    return REPLY_OF(audit->facts->arena, user_load_logins, reply.json);
}

/* Behind a proxy or a pooler, no member may accept the client's own address. */
static void check_application(const struct audit *audit, const char *load,
                              const struct user_load_logins_reply *reply)
{
    bool direct = audit->topology->endpoint.address == NULL;

    EACH (login, reply->logins)
        direct = direct || login->error == NULL;
    EACH (login, reply->logins) {
        const struct topology_node *node = topology_node(audit->topology, login->node);

        if (node == NULL || !member_answers_as_primary(audit, node))
            continue;
        if (login->refused && direct)
            audit_found_with(audit, node, NULL,
                             "load %s cannot log in as %s (%s); with it as the primary, the "
                             "application would be locked out",
                             load, reply->user, login->error);
        else if (login->error != NULL)
            audit_unchecked(audit, "load %s on %s: %s", load, login->node, login->error);
    }
}

static void application_logins(const struct audit *audit)
{
    const struct values replies = {audit->fact->json};

    EACH_KEY (load, replies)
        if (logins_of(audit, load) != NULL)
            check_application(audit, load, logins_of(audit, load));
        else
            audit_unchecked(audit, "load %s: %s", load, values_text(replies, load));
}

static void reserved_slots(const struct audit *audit)
{
    EACH_KEY (load, (struct values){audit->fact->json}) {
        const struct user_load_logins_reply *reply = logins_of(audit, load);
        bool reserved = false;

        for (size_t i = 0; reply != NULL && i < reply->logins.count; i++)
            reserved = reserved || reply->logins.items[i].reserved;
        if (reserved)
            audit_found(audit, "the role %s of load %s can take the reserved connection slots",
                        reply->user, load);
    }
}

static const char same_everywhere[] = "Make it the same on all members that can be promoted.";

const struct audit_rule member_rules[] = {
    {.id = "member-unsafe",
     .when =
         "A member differs so that a failover to it would damage data, stop replay or lose WAL.",
     .source = FACT_SERVERS,
     .severity = AUDIT_ERROR,
     .takeover = TAKEOVER_UNSAFE,
     .why = "A failover can promote this member at any time.",
     .fix = same_everywhere,
     .check = differences},
    {.id = "member-incomplete",
     .when = "A member lacks a locale, or a library that writes need.",
     .source = FACT_SERVERS,
     .severity = AUDIT_ERROR,
     .takeover = TAKEOVER_FAILS,
     .why = "A standby replays WAL without it, so the lack shows only after a failover.",
     .fix = same_everywhere,
     .check = differences},
    {.id = "member-replication",
     .when = "One member cannot log in to another for replication.",
     .source = FACT_SERVERS,
     .severity = AUDIT_ERROR,
     .takeover = TAKEOVER_UNSAFE,
     .why = "The other members must stream from whichever one is promoted.",
     .fix = "On that member, add the replication lines for the others to pg_hba.conf, and check "
            "listen_addresses and the firewall.",
     .check = replication_logins},
    {.id = "application-login",
     .when = "A load of the topology cannot log in to a member.",
     .source = FACT_APPLICATION,
     .severity = AUDIT_ERROR,
     .takeover = TAKEOVER_FAILS,
     .why = "The application must log in to whichever member is promoted.",
     .fix = "On that member, add the application's line to pg_hba.conf, and reload the "
            "configuration. If all members refuse it, check the load's password-file.",
     .check = application_logins,
     .applies = has_programs},
    {.id = "member-difference",
     .when = "A member differs from the others in anything else.",
     .source = FACT_SERVERS,
     .risk = RISK_OUTAGE,
     .why = "What was tested with one member as the primary may not hold for another.",
     .fix = same_everywhere,
     .check = differences},
    {.id = "member-not-compared",
     .when = "The agent could not describe its member.",
     .source = FACT_SERVERS,
     .of_failure = true,
     .why = "A defect that only this member has would show at a failover to it.",
     .fix = "Check that the topology's superuser can log in to every database.",
     .check = not_compared},
    {.id = "application-reserved",
     .when = "The role of one of the topology's loads is a superuser, or has "
             "pg_use_reserved_connections.",
     .source = FACT_APPLICATION,
     .risk = RISK_OUTAGE,
     .preflight = true,
     .why = "In a connection storm, the application can lock out the operators and the HA manager.",
     .fix = "Give the application a role without SUPERUSER and pg_use_reserved_connections.",
     .check = reserved_slots,
     .applies = has_programs},
    {0},
};
