/* SPDX-License-Identifier: MIT */
#include "topologies/lab/services/store.h"

#include <stdcountof.h>
#include <string.h>

#include "topologies/topology.h"

#define STORE_KEY "ordeal"
#define STORE_BUCKET "ordeal"

bool lab_has_store(const struct lab_spec *spec, const struct lab_node *node)
{
    return spec->archive.store != NULL && (node->roles & ROLE_ARCHIVE) != 0;
}

struct archive_bucket lab_store_bucket(struct arena *arena, const struct lab_spec *spec,
                                       const struct lab_passwords *passwords)
{
    const struct lab_node *node = spec->nodes;

    while (!lab_has_store(spec, node))
        node++;
    return (struct archive_bucket){.endpoint =
                                       arena_printf(arena, "%s:%d", node->address, STORE_PORT),
                                   .bucket = STORE_BUCKET,
                                   .path = spec->name,
                                   .region = "us-east-1",
                                   .key = STORE_KEY,
                                   .secret = passwords->store.text,
                                   .ca = NODE_PKI "/ca.crt"};
}

void lab_store_environment(const struct lab_passwords *passwords, struct buffer *text)
{
    buffer_printf(text, "ROOT_ACCESS_KEY=" STORE_KEY "\nROOT_SECRET_KEY=%s\n",
                  passwords->store.text);
}

const char *const *lab_store_argv(struct arena *arena, const struct lab_spec *spec)
{
    const char *argv[] = {spec->archive.store,
                          "--port",
                          arena_printf(arena, ":%d", STORE_PORT),
                          "--cert",
                          NODE_STORE "/server.crt",
                          "--key",
                          NODE_STORE "/server.key",
                          "posix",
                          NODE_STORE "/buckets",
                          NULL};
    const char **copy = arena_array(arena, countof(argv), sizeof(char *));

    memcpy(copy, argv, sizeof(argv));
    return copy;
}
