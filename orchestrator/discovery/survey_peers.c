/* SPDX-License-Identifier: MIT */
/*
 * From a reported member to an SSH login. A cluster often knows a host by its address, and the
 * user's known_hosts by its name, or the other way round, so several destinations are tried in
 * turn.
 */
#include <string.h>

#include "lib/os/host_lookup.h"
#include "orchestrator/discovery/survey_state.h"
#include "topologies/topology_names.h"

enum { CANDIDATES_MAX = 8 };

static const char *address_of(const struct peer *peer)
{
    const struct found_lookup *lookup = found_lookup(peer->reporter, peer->host);

    return lookup != NULL ? lookup->address : NULL;
}

static const char *title_of(struct arena *arena, const struct peer *peer)
{
    return peer->name != NULL ? arena_printf(arena, "member %s at %s", peer->name, peer->host)
                              : arena_printf(arena, "the upstream server at %s", peer->host);
}

/* ---- candidates ---- */

/* The names come from the cluster, and must not be taken for options, users or ports. */
static bool is_host(const char *name)
{
    return name != NULL && (host_is_numeric(name) || topology_is_host_name(name));
}

static const char *first_label(struct arena *arena, const char *name)
{
    return arena_strndup(arena, name, strcspn(name, "."));
}

/* First in the domain of the name that worked for the first member, or without one as that name. */
static void add_name(struct arena *arena, struct texts *hosts, const char *model, const char *name)
{
    if (!is_host(name) || host_is_numeric(name) || strncmp(name, "localhost", 9) == 0)
        return;
    if (!host_is_numeric(model))
        texts_include(
            arena, hosts,
            arena_printf(arena, "%s%s", first_label(arena, name), model + strcspn(model, ".")));
    texts_include(arena, hosts, name);
}

static struct texts candidate_hosts(struct arena *arena, const struct found_host *first,
                                    const struct peer *peer)
{
    const char *model = found_target_read(arena, first->destination).host;
    const struct found_lookup *lookup = found_lookup(peer->reporter, peer->host);
    const char *address = is_host(address_of(peer)) ? address_of(peer) : NULL;
    struct texts hosts = {0};

    if (host_is_numeric(model))
        texts_include(arena, &hosts, address);
    else if (first->manager != NULL &&
             text_equals(first_label(arena, first->manager->name), first_label(arena, model)))
        add_name(arena, &hosts, model, peer->name); /* members are named after their hosts */
    add_name(arena, &hosts, model, peer->host);
    for (size_t i = 0; lookup != NULL && i < lookup->names.count && i < 2; i++)
        add_name(arena, &hosts, model, lookup->names.items[i]);
    texts_include(arena, &hosts, address);
    add_name(arena, &hosts, model, peer->name);
    return hosts;
}

struct texts survey_candidates(struct arena *arena, const struct found_host *first,
                               const struct peer *peer)
{
    struct ssh_destination target = found_target_read(arena, first->destination);
    struct texts hosts = candidate_hosts(arena, first, peer), destinations = {0};

    for (size_t i = 0; i < hosts.count && i < CANDIDATES_MAX; i++) {
        target.host = hosts.items[i];
        texts_include(arena, &destinations, found_target_text(arena, target));
    }
    return destinations;
}

/* ---- peers that need no login ---- */

static void settle(struct peer *peer, struct found_host *host)
{
    const char *address = address_of(peer);

    peer->settled = true;
    /* a standby's own source address is more reliable than the one that others connect to */
    if (address != NULL && (host->reported_address == NULL || peer->kind == PEER_STANDBY))
        host->reported_address = address;
    if (peer->kind != PEER_UPSTREAM)
        host->application_name = peer->name;
    if (peer->kind == PEER_STANDBY)
        host->cascades = !peer->reporter->settings.primary;
}

static void leave_out(struct survey *survey, struct peer *peer, const char *reason)
{
    peer->settled = true;
    texts_include(survey->arena, &survey->cluster->left_out,
                  arena_printf(survey->arena, "%s is left out %s%s", title_of(survey->arena, peer),
                               reason, peer->if_left_out != NULL ? peer->if_left_out : ""));
}

static struct found_host *named_by_manager(const struct found_cluster *cluster, const char *name)
{
    for (size_t i = 0; i < cluster->count; i++)
        if (cluster->hosts[i]->manager != NULL &&
            text_equals(cluster->hosts[i]->manager->name, name))
            return cluster->hosts[i];
    return NULL;
}

static struct found_host *known_host(const struct survey *survey, const struct peer *peer)
{
    const char *address = address_of(peer);

    if (peer->host[0] == '/' || (address != NULL && host_is_loopback(address)))
        return peer->reporter;
    for (size_t i = 0; i < survey->client_count; i++)
        if (texts_has(survey->clients[i]->addresses, address))
            return survey->clients[i];
    return found_by_address(survey->cluster, address);
}

static bool is_excluded(const struct survey *survey, const struct peer *peer)
{
    const struct texts *excluded = &survey->request->excluded;

    return texts_has(*excluded, peer->name) || texts_has(*excluded, peer->host) ||
           texts_has(*excluded, address_of(peer));
}

static enum status refuse_shared_host(struct survey *survey, const struct peer *peer,
                                      const struct found_host *host, struct error *err)
{
    error_set(err, STATUS_UNSUPPORTED, "%s is on %s, which already has another member",
              title_of(survey->arena, peer), host->destination);
    error_hint(err, "Ordeal needs a host for each member, and addresses that work between hosts. "
                    "--exclude leaves a member out.");
    return STATUS_UNSUPPORTED;
}

static enum status adopt(struct survey *survey, struct peer *peer, struct found_host *host,
                         struct error *err)
{
    TRY(survey_add_member(survey, &host, err));
    if (host == peer->reporter || (peer->kind != PEER_UPSTREAM && host->application_name != NULL) ||
        (peer->kind == PEER_LISTED && host->manager != NULL))
        return refuse_shared_host(survey, peer, host, err);
    settle(peer, host);
    return STATUS_OK;
}

/*
 * An upstream server matters only as a way to the primary, which reports all the others. Its
 * address may be that of a proxy, such as one on a client.
 */
static bool is_needless(const struct survey *survey, const struct peer *peer,
                        const struct found_host *known)
{
    bool has_primary = false;

    for (size_t i = 0; i < survey->cluster->count; i++)
        has_primary = has_primary || survey->cluster->hosts[i]->settings.primary;
    if (peer->kind != PEER_UPSTREAM)
        return false;
    return known == NULL ? has_primary : known == peer->reporter || known->servers.count == 0;
}

static enum status settle_known(struct survey *survey, struct peer *peer, struct error *err)
{
    struct found_host *named = named_by_manager(survey->cluster, peer->name);
    struct found_host *known = known_host(survey, peer);

    if (named != NULL)
        settle(peer, named);
    else if (is_needless(survey, peer, known))
        peer->settled = true;
    else if (is_excluded(survey, peer))
        leave_out(survey, peer, "by --exclude");
    else if (known != NULL)
        return adopt(survey, peer, known, err);
    else
        peer->candidates = survey_candidates(survey->arena, survey->cluster->hosts[0], peer);
    return STATUS_OK;
}

/* ---- logins ---- */

/*
 * A host that answered says more about the cause than a name that leads nowhere. Once sudo has
 * refused, further names are not tried, because repeated failures can lock the account.
 */
static void note_failure(struct peer *peer, size_t round, const struct error *failure)
{
    enum status known = peer->failure.code;
    bool by_sudo = failure->code == STATUS_REFUSED && strstr(failure->message, "sudo ") != NULL;

    if (by_sudo)
        peer->candidates.count = round + 1;
    if (known == STATUS_OK || by_sudo ||
        (failure->code == STATUS_REFUSED && known != STATUS_REFUSED))
        peer->failure = *failure;
}

/* Behind NAT a host does not have the address under which the others reach it. */
static bool is_peer(struct arena *arena, const struct peer *peer, const struct found_host *host)
{
    const char *name = found_target_read(arena, host->destination).host;

    return texts_has(host->addresses, address_of(peer)) || text_equals(name, peer->host) ||
           text_equals(name, address_of(peer));
}

static enum status take_login(struct survey *survey, struct peer *peer, size_t round,
                              struct survey_login *login, struct error *err)
{
    if (login->host != NULL && is_peer(survey->arena, peer, login->host))
        return adopt(survey, peer, login->host, err);
    if (login->host != NULL)
        error_set(&login->error, STATUS_NOT_FOUND, "%s is another host", login->destination);
    note_failure(peer, round, &login->error);
    return STATUS_OK;
}

static enum status try_round(struct survey *survey, size_t round, struct error *err)
{
    struct survey_login *logins =
        arena_array(survey->arena, survey->peers.count + 1, sizeof *logins);
    struct peer **peers =
        arena_array(survey->arena, survey->peers.count + 1, sizeof(struct peer *));
    size_t count = 0;

    for (size_t i = 0; i < survey->peers.count; i++)
        if (!survey->peers.items[i].settled && round < survey->peers.items[i].candidates.count) {
            peers[count] = &survey->peers.items[i];
            logins[count++].destination = survey->peers.items[i].candidates.items[round];
        }
    if (count > 0)
        survey_log_in(survey, logins, count);
    for (size_t i = 0; i < count; i++)
        TRY(take_login(survey, peers[i], round, &logins[i], err));
    return STATUS_OK;
}

static enum status refuse_unreachable(struct survey *survey, const struct peer *peer,
                                      struct error *err)
{
    const struct error *failure = &peer->failure;

    *err = *failure;
    if (failure->code == STATUS_OK)
        error_set(err, STATUS_NOT_FOUND, "it has no usable name or address");
    else
        error_detail(err, "%s%stried %s", failure->detail, failure->detail[0] != '\0' ? "; " : "",
                     texts_join(survey->arena, peer->candidates, ", "));
    error_hint(err,
               "%s%sIf it has another SSH name, add that as an argument. --exclude leaves a "
               "member out.",
               failure->hint, failure->hint[0] != '\0' ? " " : "");
    return error_context(err, "%s", title_of(survey->arena, peer));
}

static struct remote_command ask_names(struct survey *survey, const struct found_host *host)
{
    struct texts names = {0};

    for (size_t i = 0; i < survey->peers.count; i++) {
        const struct peer *peer = &survey->peers.items[i];

        if (!peer->settled && peer->reporter == host && is_host(peer->host))
            texts_include(survey->arena, &names, peer->host);
    }
    return names.count > 0 ? survey_probe(survey, host, PROBE_NAMES, &names)
                           : (struct remote_command){0};
}

enum status survey_peers(struct survey *survey, struct error *err)
{
    static const struct survey_step names = {"the members' names", ask_names, NULL};

    TRY(survey_run(survey, &names, survey->cluster->hosts, survey->cluster->count, err));
    for (size_t i = 0; i < survey->peers.count; i++)
        if (!survey->peers.items[i].settled)
            TRY(settle_known(survey, &survey->peers.items[i], err));
    for (size_t round = 0; round < CANDIDATES_MAX; round++)
        TRY(try_round(survey, round, err));
    for (size_t i = 0; i < survey->peers.count; i++)
        if (!survey->peers.items[i].settled)
            return refuse_unreachable(survey, &survey->peers.items[i], err);
    return STATUS_OK;
}
