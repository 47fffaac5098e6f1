/* SPDX-License-Identifier: MIT */
#include "agents/core/fault_database.h"

#include "lib/data/json.h"

static json_t *login_json(const char *user, const char *password_file, const char *database)
{
    return json_pack("{s:s, s:s*, s:s}", "user", user, "password_file", password_file, "database",
                     database != NULL ? database : "postgres");
}

static json_t *endpoint_json(const struct session *session)
{
    if (session->endpoint_address == NULL)
        return NULL;
    return json_pack("{s:s, s:i}", "address", session->endpoint_address, "port",
                     session->endpoint_port != 0 ? session->endpoint_port : session->database.port);
}

json_t *fault_database_json(const struct session *session)
{
    const struct session_database *database = &session->database;
    json_t *hosts = json_array();

    if (!session->has_database) {
        json_decref(hosts);
        return NULL;
    }
    for (size_t i = 0; i < session->endpoint_count; i++)
        json_array_append_new(hosts, json_pack("{s:s, s:s}", "name", session->endpoint[i].name,
                                               "address", session->endpoint[i].address));
    return json_pack(
        "{s:i, s:i, s:s, s:o, s:o, s:o, s:s*, s:o*, s:o*}", "version", database->version, "port",
        database->port, "bin", database->bin, "hosts", hosts, "superuser",
        login_json(database->superuser, database->superuser_password_file,
                   database->superuser_database),
        "workload",
        login_json(database->workload, database->workload_password_file,
                   database->workload_database),
        "ssl_root", database->ssl_root, "replication",
        database->replication == NULL
            ? NULL
            : login_json(database->replication, database->replication_password_file, NULL),
        "endpoint", endpoint_json(session));
}

static struct fault_login read_login(const json_t *json)
{
    return (struct fault_login){.user = json_text(json, "user", NULL),
                                .password_file = json_text(json, "password_file", NULL),
                                .database = json_text(json, "database", "postgres")};
}

const struct fault_database *fault_database_read(struct arena *arena, const json_t *json)
{
    const json_t *hosts = json_object_get(json, "hosts");
    const json_t *endpoint = json_object_get(json, "endpoint");

    if (json == NULL)
        return NULL;
    struct fault_database *database = arena_alloc(arena, sizeof *database);
    struct fault_peer *list = arena_array(arena, json_array_size(hosts), sizeof *list);
    for (size_t i = 0; i < json_array_size(hosts); i++) {
        const json_t *host = json_array_get(hosts, i);
        list[i] = (struct fault_peer){.name = json_text(host, "name", ""),
                                      .address = json_text(host, "address", "")};
    }
    *database = (struct fault_database){
        .version = (int) json_number(json, "version", 0),
        .port = (int) json_number(json, "port", 0),
        .bin = json_text(json, "bin", ""),
        .host_count = json_array_size(hosts),
        .hosts = list,
        .endpoint_address = json_text(endpoint, "address", NULL),
        .endpoint_port = (int) json_number(endpoint, "port", 0),
        .superuser = read_login(json_object_get(json, "superuser")),
        .workload = read_login(json_object_get(json, "workload")),
        .replication = read_login(json_object_get(json, "replication")),
        .ssl_root = json_text(json, "ssl_root", NULL),
    };
    return database;
}
