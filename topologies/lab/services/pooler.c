/* SPDX-License-Identifier: MIT */
#include "topologies/lab/services/pooler.h"

#include <stdcountof.h>
#include <string.h>
#include <sys/resource.h>

#include "topologies/topology.h"

bool lab_has_pooler(const struct lab_spec *spec, const struct lab_node *node)
{
    return spec->pooler.port > 0 && (node->roles & ROLE_DATABASE) != 0;
}

/* Without a log file it writes to stderr: the node's log. */
static const char fixed_settings[] =
    "listen_addr = *\n"
    "unix_socket_dir = /run/postgresql\n"
    "auth_type = scram-sha-256\n"
    "auth_file = " POOLER_USERS "\n"
    "admin_users = " USER_ADMIN "\n"
    "client_tls_sslmode = require\n"
    "client_tls_cert_file = " NODE_POSTGRES "/server.crt\n"
    "client_tls_key_file = " NODE_POSTGRES "/server.key\n"
    "pool_mode = transaction\n"
    "default_pool_size = 20\n"
    "; A storm finds room, and no line of the log for each of its clients.\n"
    "max_client_conn = 10000\n"
    "listen_backlog = 4096\n"
    "log_connections = 0\n"
    "log_disconnections = 0\n"
    "; Drivers send it always, and PgBouncer refuses what it does not know.\n"
    "ignore_startup_parameters = extra_float_digits\n"
    "; A server that was down is tried again soon, instead of after 15 s.\n"
    "server_login_retry = 1\n";

void lab_pooler_settings(const struct lab_spec *spec, struct buffer *text)
{
    buffer_printf(text,
                  "; Written by `ordeal lab up`.\n"
                  "[databases]\n"
                  "* = host=/run/postgresql port=%d\n"
                  "\n"
                  "[pgbouncer]\n"
                  "listen_port = %d\n",
                  (int) spec->port, (int) spec->pooler.port);
    buffer_puts(text, fixed_settings);
    buffer_puts(text, "; From the lab file.\n");
    for (size_t i = 0; i < spec->pooler.settings.count; i++)
        buffer_printf(text, "%s = %s\n", spec->pooler.settings.names[i],
                      spec->pooler.settings.values[i]);
}

/*
 * The very secrets that PostgreSQL has: with them, and what a client has proved, it logs in there.
 * From a password it would make new ones for each client, which cost both sides more than all the
 * rest; auth_query would cost the server a query for each.
 */
void lab_pooler_users(const struct lab_passwords *passwords, struct buffer *text)
{
    buffer_printf(text, "\"" USER_ADMIN "\" \"%s\"\n\"" USER_LOAD "\" \"%s\"\n",
                  passwords->admin.secret, passwords->load.secret);
}

/* As many files as the node allows: each client is one, and it does not ask for more by itself. */
const char *const *lab_pooler_argv(struct arena *arena)
{
    struct rlimit files = {.rlim_max = 1024};
    const char *settings = POOLER_SETTINGS;

    getrlimit(RLIMIT_NOFILE, &files);
    const char *argv[] = {"prlimit",
                          arena_printf(arena, "--nofile=%llu", (unsigned long long) files.rlim_max),
                          POOLER_PROGRAM, settings, NULL};
    const char **copy = arena_array(arena, countof(argv), sizeof(char *));

    memcpy(copy, argv, sizeof(argv));
    return copy;
}
