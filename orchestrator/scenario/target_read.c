/* SPDX-License-Identifier: MIT */
/* A target from a scenario file or from a command line. */
#include <stddef.h>
#include <string.h>
#include <strings.h>

#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "orchestrator/scenario/scenario_schema.h"
#include "orchestrator/scenario/suggestion.h"
#include "orchestrator/scenario/target.h"

enum { WORDS_MAX = 80 };

/* ---- from a file ---- */

struct reading {
    struct arena *arena;
    struct yaml_errors *errors;
    const struct yaml_node *at;
    const struct topology *topology;
    struct target *target;
};

static void list_words(const struct topology *topology, bool with_roles,
                       const char *words[WORDS_MAX + 1])
{
    size_t count = 0;

    for (size_t i = 0; topology != NULL && i < topology->node_count && count < WORDS_MAX; i++)
        words[count++] = topology->nodes[i].name;
    for (size_t i = 0; with_roles && target_role(i) != NULL && count < WORDS_MAX; i++)
        words[count++] = target_role(i);
    words[count] = NULL;
}

static void complain_word(const struct reading *reading, const char *word, bool with_roles)
{
    const char *words[WORDS_MAX + 1];

    list_words(reading->topology, with_roles, words);
    yaml_complain_unknown(reading->errors, reading->at, with_roles ? "node or role" : "node", word,
                          words);
}

/* Without a topology, only what no node can be called is refused. */
static void check_node(const struct reading *reading, const char *name, bool with_roles)
{
    if (strpbrk(name, ", =") != NULL)
        yaml_complain(reading->errors, reading->at,
                      "\"%s\" is not one name; write a list such as [n1, n2], or a mapping such as "
                      "{ role: standby }",
                      name);
    else if (reading->topology != NULL && topology_node(reading->topology, name) == NULL)
        complain_word(reading, name, with_roles);
}

static void check_nodes(const struct reading *reading)
{
    const char *const *nodes = reading->target->nodes;

    if (nodes != NULL && nodes[0] == NULL)
        yaml_complain(reading->errors, reading->at, "the target is empty: the list names no node");
    for (size_t i = 0; nodes != NULL && nodes[i] != NULL; i++)
        check_node(reading, nodes[i], false);
}

static bool zone_exists(const struct topology *topology, const char *zone)
{
    if (strcmp(zone, TARGET_ZONE_OF_PRIMARY) == 0)
        return true;
    for (size_t i = 0; i < topology->node_count; i++)
        if (strcmp(topology->nodes[i].zone, zone) == 0)
            return true;
    return false;
}

static void check_role(const struct reading *reading)
{
    const char *role = reading->target->role;
    const char *words[WORDS_MAX + 1] = {NULL};
    OWNED_BUFFER struct buffer known = BUFFER(1024);

    if (role == NULL || target_is_role(role))
        return;
    for (size_t i = 0; target_role(i) != NULL; i++) {
        words[i] = target_role(i);
        buffer_printf(&known, "%s%s", i == 0 ? "" : ", ", words[i]);
    }
    yaml_complain(reading->errors, reading->at, "unknown role %s%s The roles are: %s", role,
                  suggestion(reading->arena, role, words, "."), buffer_text(&known));
}

static void read_mode(const struct reading *reading, const char *mode)
{
    struct target *target = reading->target;
    struct error ignored;

    if (strcasecmp(mode, "one") == 0)
        target->mode = TARGET_ONE;
    else if (strcasecmp(mode, "all") == 0)
        target->mode = TARGET_ALL;
    else if (units_percentage(mode, &target->percent, &ignored) == STATUS_OK)
        target->mode = TARGET_PERCENT;
    else if (units_integer(mode, &target->count, &ignored) == STATUS_OK && target->count > 0)
        target->mode = TARGET_COUNT;
    else
        yaml_complain(reading->errors, reading->at,
                      "mode %s is not one, all, a number of nodes or a percentage", mode);
    if (target->mode == TARGET_PERCENT && (target->percent <= 0 || target->percent > 100))
        yaml_complain(reading->errors, reading->at, "mode %s must be above 0%% and at most 100%%",
                      mode);
}

struct target_fields {
    const char *role, *zone, *mode, *process, *link, *nth, *as_of;
    const char *const *nodes;
};

#define FIELD(key, kind, member, ...)                                                              \
    {.name = key, .type = kind, .offset = offsetof(struct target_fields, member), __VA_ARGS__}

const struct yaml_field scenario_target_fields[] = {
    FIELD("node", YAML_TEXTS, nodes, .help = "a name, or a list of names"),
    FIELD(
        "role", YAML_TEXT, role,
        .help =
            "such as primary, standby, sync-standby, spare-standby, database, client, proxy, dcs"),
    FIELD("zone", YAML_TEXT, zone, .help = "a zone's name, or of-primary"),
    FIELD("mode", YAML_TEXT, mode,
          .help = "one (default, chosen by the seed), all, a number or a percentage"),
    FIELD("process", YAML_TEXT, process, .help = "is passed to the fault"),
    FIELD("link", YAML_TEXT, link, .help = "A -> B gives the target and its peers"),
    FIELD("nth", YAML_TEXT, nth,
          .help =
              "chooses without the seed: synchronous standbys first, then the topology's order"),
    FIELD("as-of", YAML_TEXT, as_of, .help = "start uses the roles from before the first step"),
    {.type = YAML_END},
};

static void check_link(const struct reading *reading)
{
    const struct target *target = reading->target;

    if (target->link == NULL)
        return;
    struct target near = target_link_side(reading->arena, target, false);
    struct target far = target_link_side(reading->arena, target, true);
    if (near.role == NULL || far.role == NULL || !target_is_role(near.role) ||
        !target_is_role(far.role))
        yaml_complain(reading->errors, reading->at,
                      "link %s is not of the form ROLE -> ROLE, such as primary -> standby",
                      target->link);
    if (target->role != NULL || target->nodes != NULL)
        yaml_complain(reading->errors, reading->at,
                      "link cannot be combined with other keys: it names the roles of both sides");
}

/* As the table spells it; other text as it is, for check_role() to refuse. */
static const char *role_spelling(const char *text)
{
    for (size_t i = 0; text != NULL && target_role(i) != NULL; i++)
        if (strcasecmp(target_role(i), text) == 0)
            return target_role(i);
    return text;
}

static void read_choice(const struct reading *reading, const struct target_fields *given)
{
    struct target *target = reading->target;
    struct error ignored;

    if (given->nth != NULL &&
        (units_integer(given->nth, &target->nth, &ignored) != STATUS_OK || target->nth < 1))
        yaml_complain(reading->errors, reading->at, "nth must be a number from 1, not %s",
                      given->nth);
    if (given->nth != NULL && (given->mode != NULL || target->nodes != NULL))
        yaml_complain(
            reading->errors, reading->at,
            "nth chooses one node of a role or zone, so it cannot be combined with mode or node");
    if (given->nth != NULL)
        target->mode = TARGET_ONE;
    target->as_of_start = given->as_of != NULL && strcasecmp(given->as_of, "start") == 0;
    if (given->as_of != NULL && !target->as_of_start && strcasecmp(given->as_of, "now") != 0)
        yaml_complain(reading->errors, reading->at, "as-of must be start or now, not %s",
                      given->as_of);
    if (target->link != NULL && (given->nth != NULL || given->as_of != NULL))
        yaml_complain(reading->errors, reading->at, "link cannot be combined with nth or as-of");
}

static void take_fields(const struct reading *reading, const struct target_fields *given)
{
    struct target *target = reading->target;

    target->nodes = given->nodes;
    target->role = role_spelling(given->role);
    target->zone = given->zone;
    target->process = given->process;
    target->link = given->link;
    if (given->mode != NULL)
        read_mode(reading, given->mode);
    read_choice(reading, given);
    if (target->nodes != NULL && (target->role != NULL || target->zone != NULL))
        yaml_complain(reading->errors, reading->at,
                      "a target is either a node or a role and zone, not both");
    if (target->nodes != NULL && given->mode == NULL)
        target->mode = TARGET_ALL;
    if (target->nodes == NULL && target->role == NULL && target->zone == NULL &&
        target->link == NULL)
        yaml_complain(reading->errors, reading->at,
                      "the target is empty: specify node, role or zone");
    check_role(reading);
    check_nodes(reading);
    check_link(reading);
    if (target->zone != NULL && reading->topology != NULL &&
        !zone_exists(reading->topology, target->zone))
        yaml_complain(reading->errors, reading->at, "no node is in zone %s", target->zone);
}

/* A word alone: a role, or else a node. */
static void take_word(const struct reading *reading, const char *word)
{
    struct target *target = reading->target;

    /* a topology may have had a node named proxy before that was a role */
    bool node = strcmp(word, "proxy") == 0 && reading->topology != NULL &&
                topology_node(reading->topology, word) != NULL;

    if (target_is_role(word) && !node) {
        target->role = word;
        if (strcmp(word, "others") == 0)
            target->mode = TARGET_ALL;
        return;
    }
    const char **nodes = arena_array(reading->arena, 2, sizeof *nodes);
    nodes[0] = word;
    target->nodes = nodes;
    target->mode = TARGET_ALL;
    check_node(reading, word, true);
}

static void take_list(const struct reading *reading, const struct yaml_node *list)
{
    const char **nodes = arena_array(reading->arena, list->count + 1, sizeof *nodes);
    size_t count = 0;

    for (size_t i = 0; i < list->count; i++) {
        if (list->items[i]->kind != YAML_SCALAR || list->items[i]->null)
            yaml_complain(reading->errors, list->items[i], "expected the name of a node");
        else
            nodes[count++] = list->items[i]->text;
    }
    reading->target->nodes = nodes;
    reading->target->mode = TARGET_ALL;
    if (count == list->count)
        check_nodes(reading);
}

void target_read(const struct yaml_node *node, const struct topology *topology,
                 enum target_mode fallback, struct yaml_errors *errors, struct target *ret_target)
{
    struct reading reading = {.arena = errors->arena,
                              .errors = errors,
                              .at = node,
                              .topology = topology,
                              .target = ret_target};
    struct target_fields given = {0};

    *ret_target = (struct target){.mode = fallback};
    if (node->kind == YAML_SCALAR && node->text[0] == '\0') {
        yaml_complain(errors, node, "the target is empty: specify node, role or zone");
    } else if (node->kind == YAML_SCALAR) {
        take_word(&reading, node->text);
    } else if (node->kind == YAML_SEQUENCE) {
        take_list(&reading, node);
    } else {
        yaml_read(node, scenario_target_fields, &given, errors);
        take_fields(&reading, &given);
    }
}

/* ---- from a command line ---- */

#define LIST_MARKS "[, ]"

static const char *const *with_name(struct arena *arena, const char *const *names, const char *name)
{
    size_t count = 0;

    while (names != NULL && names[count] != NULL)
        count++;
    const char **longer = arena_array(arena, count + 2, sizeof *longer);
    for (size_t i = 0; i < count; i++)
        longer[i] = names[i];
    longer[count] = name;
    return longer;
}

static bool set_pair(struct arena *arena, struct target_fields *given, char *pair)
{
    char *equals = strchr(pair, '=');

    if (equals == NULL)
        return false;
    *equals = '\0';
    for (const struct yaml_field *field = scenario_target_fields; field->type != YAML_END;
         field++) {
        if (strcmp(field->name, pair) != 0)
            continue;
        if (field->type == YAML_TEXTS) {
            given->nodes = with_name(arena, given->nodes, equals + 1);
            return true;
        }
        const char **value = (const char **) ((char *) given + field->offset);
        bool first = *value == NULL;
        *value = equals + 1;
        return first;
    }
    return false;
}

static enum status take_pairs(const struct reading *reading, char *text, struct error *err)
{
    struct target_fields given = {0};
    char *rest = NULL;

    for (char *pair = strtok_r(text, ",", &rest); pair != NULL; pair = strtok_r(NULL, ",", &rest)) {
        if (!set_pair(reading->arena, &given, pair))
            return error_set(err, STATUS_USAGE,
                             "target: %s is not KEY=VALUE with one of the keys node, role, zone, "
                             "mode, nth, process and link; only node may be repeated",
                             pair);
    }
    take_fields(reading, &given);
    return STATUS_OK;
}

/* "n1,n2", or "[n1, n2]" as in a scenario. */
static void take_names(const struct reading *reading, char *text)
{
    struct target *target = reading->target;

    target->nodes = arena_array(reading->arena, 1, sizeof *target->nodes);
    target->mode = TARGET_ALL;
    for (const char *name; (name = strsep(&text, LIST_MARKS)) != NULL;)
        if (name[0] != '\0')
            target->nodes = with_name(reading->arena, target->nodes, name);
    check_nodes(reading);
}

enum status target_parse(struct arena *arena, const char *text, const struct topology *topology,
                         struct target *ret_target, struct error *err)
{
    struct yaml_errors errors = {.arena = arena, .file = "--target"};
    struct target target = {.mode = TARGET_ONE};
    struct reading reading = {
        .arena = arena, .errors = &errors, .topology = topology, .target = &target};
    enum status status = STATUS_OK;

    if (strchr(text, '=') != NULL)
        status = take_pairs(&reading, arena_strdup(arena, text), err);
    else if (strpbrk(text, LIST_MARKS) != NULL)
        take_names(&reading, arena_strdup(arena, text));
    else
        take_word(&reading, arena_strdup(arena, text));
    if (status != STATUS_OK)
        return status;
    if (errors.count > 0)
        return error_set(err, STATUS_USAGE, "%s", errors.texts[0]);
    *ret_target = target;
    return STATUS_OK;
}

struct target target_link_side(struct arena *arena, const struct target *target, bool far_side)
{
    struct target side = *target;
    const char *arrow = strstr(target->link, "->");

    side.link = NULL;
    side.role = NULL;
    if (arrow == NULL)
        return side;
    const char *from = far_side ? arrow + 2 : target->link;
    const char *to = far_side ? target->link + strlen(target->link) : arrow;
    while (from < to && *from == ' ')
        from++;
    while (to > from && to[-1] == ' ')
        to--;
    side.role = arena_strndup(arena, from, (size_t) (to - from));
    if (far_side)
        side.mode = TARGET_ALL;
    return side;
}
