/* SPDX-License-Identifier: MIT */
/*
 * ordeal-redfish off|cut|on NODE FILE
 *
 * A power driver for a topology's `power:` (docs/topologies.md), a program of its own so that
 * nothing else is linked with a client for HTTP. FILE says which controller is whose.
 */
#include <curl/curl.h>
#include <stdio.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/yaml.h"
#include "topologies/power/redfish.h"

/* An agent that waits for it ends it earlier. */
enum { TIMEOUT_MS = 120000, EXIT_USAGE = 64 };

static enum status find_node(struct arena *arena, const char *path, const char *node,
                             struct redfish *redfish, struct error *err)
{
    struct yaml_errors errors = {.arena = arena};
    struct yaml_node *root = NULL;
    enum status status = yaml_load(arena, path, &root, &errors, err);

    if (status == STATUS_OK)
        redfish_file_read(root, node, redfish, &errors);
    if (errors.count > 0)
        return error_set(err, STATUS_INVALID, "%s", errors.texts[0]);
    if (status == STATUS_OK && redfish->name == NULL)
        return error_set(err, STATUS_NOT_FOUND, "%s has no node %s", path, node);
    return status;
}

int main(int argc, char **argv)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct redfish redfish = {0};
    struct error err = {0};

    if (argc != 4) {
        fputs("usage: ordeal-redfish off|cut|on NODE FILE\n", stderr);
        return EXIT_USAGE;
    }
    curl_global_init(CURL_GLOBAL_DEFAULT);
    enum status status = find_node(arena, argv[3], argv[2], &redfish, &err);
    if (status == STATUS_OK)
        status = redfish_power(&redfish, argv[1], deadline_in_ms(TIMEOUT_MS), &err);
    curl_global_cleanup();
    if (status != STATUS_OK)
        fprintf(stderr, "ordeal-redfish: %s%s%s\n", err.message, err.hint[0] != '\0' ? ": " : "",
                err.hint);
    return status == STATUS_OK ? 0 : status == STATUS_USAGE ? EXIT_USAGE : 1;
}
