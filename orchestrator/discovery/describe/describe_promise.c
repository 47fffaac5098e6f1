/* SPDX-License-Identifier: MIT */
/* The section `promise`: what the cluster's settings can deliver. */
#include <inttypes.h>
#include <string.h>

#include "orchestrator/discovery/describe/describing.h"
#include "topologies/ha/quorum.h"

enum { SECOND_MS = 1000, ROUND_MS = 5000, USUAL_FAILOVER_S = 60 };

static const char *standby_durability(struct describing *describing)
{
    const char *names = describing->primary->settings.synchronous_standby_names;
    struct quorum_set set;

    if (quorum_parse(describing->arena, names, &set, NULL) != STATUS_OK || set.wildcard ||
        quorum_repeated(&set) != NULL) {
        draft_guess(describing->draft, "promise.durability",
                    "synchronous_standby_names is '%s'; Ordeal can verify quorum only if it names "
                    "each standby once",
                    names);
        return "local";
    }
    if (set.method == QUORUM_NONE) {
        draft_comment(describing->draft, "synchronous_standby_names is empty, so a failover may "
                                         "lose the latest commits.");
        return "local";
    }
    draft_guess(describing->draft, "promise.durability",
                "synchronous_standby_names is '%s'; write no-loss if your HA manager empties it "
                "when no standby is left",
                names);
    return "quorum";
}

static const char *durability(struct describing *describing)
{
    const struct found_manager *manager = describing->primary->manager;
    const char *commit = describing->primary->settings.synchronous_commit;

    if (strcmp(commit, "on") == 0 || strcmp(commit, "remote_apply") == 0)
        return manager != NULL ? manager->kind->durability(describing)
                               : standby_durability(describing);
    draft_guess(describing->draft, "promise.durability",
                "synchronous_commit is %s, so commits do not wait for a standby's disk; roles and "
                "sessions may set a stronger value",
                commit);
    return strcmp(commit, "off") == 0 ? "none" : "local";
}

static int64_t failover_s(struct describing *describing)
{
    const struct found_manager *manager = describing->primary->manager;

    if (manager == NULL) {
        draft_guess(describing->draft, "promise.failover",
                    "no setting gives the failover time; write the longest write outage that you "
                    "accept");
        return USUAL_FAILOVER_S;
    }
    int64_t worst_ms = manager->kind->longest_failover_ms(describing);
    draft_guess(describing->draft, "promise.failover",
                "%s's settings allow up to %.1f s, and half was added; write the longest "
                "write outage that you accept",
                manager->kind->title, (double) worst_ms / SECOND_MS);
    return (worst_ms + worst_ms / 2 + ROUND_MS - 1) / ROUND_MS * ROUND_MS / SECOND_MS;
}

void describe_promise(struct describing *describing)
{
    draft_comment(describing->draft, "What every run holds the cluster to.");
    draft_section(describing->draft, "promise");
    draft_text(describing->draft, "durability", durability(describing));
    draft_line(describing->draft, "failover: %" PRId64 "s", failover_s(describing));
    draft_break(describing->draft);
    draft_comment(describing->draft,
                  "Your application's login, which must then work on every member "
                  "and after every fault. The password file is on the client.");
    describing->draft->commented_out = true;
    draft_line(describing->draft, "load:");
    draft_line(describing->draft, "  programs:");
    draft_line(describing->draft, "    - { name: app, user: app, database: app, "
                                  "password-file: /etc/ordeal/app.password }");
    describing->draft->commented_out = false;
}
