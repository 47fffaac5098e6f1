/* SPDX-License-Identifier: MIT */
/* A Prometheus server, as a topology or a stop condition names it. */
#ifndef ORDEAL_TOPOLOGIES_PROMETHEUS_SERVER_H
#define ORDEAL_TOPOLOGIES_PROMETHEUS_SERVER_H

#include "lib/data/yaml.h"

struct prometheus_server {
    const char *url;                                    /* without a trailing slash */
    const char *token_file, *user, *password_file, *ca; /* or NULL; the paths are absolute */
};

/* Its keys, for a table whose FIELD(key, type, member, ...) finds `server`. */
#define PROMETHEUS_SERVER_FIELDS(FIELD)                                                            \
    FIELD("url", YAML_TEXT, server.url, .required = true, .help = "base URL of Prometheus"),       \
        FIELD("token-file", YAML_TEXT, server.token_file,                                          \
              .help = "a bearer token, with mode 600; paths are relative to this file"),           \
        FIELD("user", YAML_TEXT, server.user, .help = "for basic authentication"),                 \
        FIELD("password-file", YAML_TEXT, server.password_file,                                    \
              .help = "that user's password, with mode 600"),                                      \
        FIELD("ca", YAML_TEXT, server.ca, .help = "the only CA to trust; default the system's")

/* After that table has been read. Relative paths count from the directory of `file`. */
void prometheus_server_read(struct prometheus_server *server, const struct yaml_node *mapping,
                            const char *file, struct yaml_errors *errors);

enum { ALERT_WITHIN_MS = 300000 }; /* unless another time is stated */

/* The section `prometheus` of a topology. */
struct topology_prometheus {
    struct prometheus_server server;
    const struct yaml_node *labels;
    const char *selector; /* of those: {cluster="main"}, or "" */
    int64_t alert_within_ms;
};

extern const struct yaml_field topology_prometheus_fields[];

const struct topology_prometheus *topology_prometheus_read(const struct yaml_node *section,
                                                           const char *file,
                                                           struct yaml_errors *errors);

#endif
