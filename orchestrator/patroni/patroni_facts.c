/* SPDX-License-Identifier: MIT */
/* The REST API and the DCS in a member's configuration. */
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>

#include "lib/data/json.h"
#include "orchestrator/patroni/patroni.h"

/* Drops a path that is relative to Patroni's working directory, which the agent does not share. */
static const char *absolute(struct found_manager *patroni, const char *path)
{
    if (path == NULL || path[0] == '/')
        return path;
    patroni->api_guess = "Patroni names its certificates by relative paths; add ca, and for "
                         "verify_client also certificate and key, as absolute paths";
    return NULL;
}

static void read_client_certificate(struct found_manager *patroni, const json_t *section)
{
    const char *certificate = absolute(patroni, found_text(section, "certfile"));
    const char *key = found_text(section, "keyfile");

    patroni->api.key = certificate != NULL && key != NULL ? absolute(patroni, key) : certificate;
    patroni->api.certificate = patroni->api.key != NULL ? certificate : NULL;
    if (found_text(section, "keyfile_password") != NULL)
        patroni->api_guess = "the client key has a passphrase, which the agents cannot use; name "
                             "a key without one";
}

/* As patronictl does, this prefers the section `ctl`. */
static void read_tls(struct found_manager *patroni, const json_t *api, const json_t *ctl)
{
    const char *ca = json_text(ctl, "cacert", found_text(api, "cafile"));

    patroni->api.tls = true;
    if (ca == NULL)
        ca = found_text(api, "cacert"); /* Patroni ignores this key, but Pigsty writes it */
    if (ca == NULL) {
        ca = found_text(api, "certfile");
        patroni->api_guess = "Patroni's configuration names no CA, so ca is the API's own "
                             "certificate; that works only if it is self-signed or includes its CA";
    }
    patroni->api.ca = absolute(patroni, ca);
    if (strcmp(json_text(api, "verify_client", "none"), "none") != 0)
        read_client_certificate(patroni, found_text(ctl, "certfile") != NULL ? ctl : api);
}

static void read_api(struct found_manager *patroni, const json_t *config)
{
    const json_t *api = json_object_get(config, "restapi");
    const char *colon = strrchr(json_text(api, "listen", ""), ':');

    patroni->api.port = colon != NULL ? strtol(colon + 1, NULL, 10) : 0;
    patroni->api.user = found_text(json_object_get(api, "authentication"), "username");
    if (patroni->api.user == NULL && found_text(api, "auth") != NULL)
        patroni->api_guess = "the API needs a password, but its user name could not be read; add "
                             "user and password-file";
    if (found_text(api, "certfile") != NULL)
        read_tls(patroni, api, json_object_get(config, "ctl"));
}

/* "HOST:PORT" or URLs, separated by commas. */
static void add_dcs_hosts(struct arena *arena, struct texts *hosts, const char *text)
{
    struct texts words = texts_words(arena, text != NULL ? text : "", ", ");

    for (size_t i = 0; i < words.count; i++) {
        const char *scheme = strstr(words.items[i], "://"), *at = strrchr(words.items[i], '@');
        const char *host = at != NULL ? at + 1 : scheme != NULL ? scheme + 3 : words.items[i];

        texts_include(arena, hosts, arena_strndup(arena, host, strcspn(host, "/")));
    }
}

static void read_dcs(struct arena *arena, struct found_manager *patroni, const json_t *section)
{
    static const char *const keys[] = {"hosts", "host",      "url",
                                       "proxy", "self_addr", "partner_addrs"};

    for (size_t i = 0; i < countof(keys); i++) {
        const json_t *value = json_object_get(section, keys[i]);

        add_dcs_hosts(arena, &patroni->dcs_hosts, json_string_value(value));
        for (size_t j = 0; j < json_array_size(value); j++)
            add_dcs_hosts(arena, &patroni->dcs_hosts, json_string_value(json_array_get(value, j)));
    }
}

static int64_t usual_port(const char *kind)
{
    enum { CONSUL = 8500, ZOOKEEPER = 2181, ETCD = 2379 };

    if (text_equals(kind, "consul"))
        return CONSUL;
    return text_equals(kind, "zookeeper") || text_equals(kind, "exhibitor") ? ZOOKEEPER : ETCD;
}

static void read_dcs_api(struct arena *arena, struct found_manager *patroni, const json_t *section)
{
    static const char *const schemes[] = {"scheme", "protocol", "url", "proxy"};
    struct topology_api *api = &patroni->dcs_api;

    if (patroni->dcs_hosts.count == 0 && text_equals(patroni->dcs_kind, "consul"))
        texts_include(arena, &patroni->dcs_hosts, "127.0.0.1");
    api->port = found_target_read(arena, texts_at(patroni->dcs_hosts, 0)).port;
    if (api->port == 0 && !text_equals(patroni->dcs_kind, "exhibitor"))
        api->port = json_number(section, "port", 0);
    if (api->port == 0)
        api->port = usual_port(patroni->dcs_kind);
    for (size_t i = 0; i < countof(schemes); i++)
        api->tls |= strncmp(json_text(section, schemes[i], ""), "https", 5) == 0;
    api->ca = json_text(section, "cacert", "");
    api->certificate = json_text(section, "cert", "");
    api->key = json_text(section, "key", "");
}

struct found_manager *patroni_read_facts(struct arena *arena, const json_t *description)
{
    static const char *const kinds[] = {"etcd3",     "etcd",       "consul", "zookeeper",
                                        "exhibitor", "kubernetes", "raft"};
    const json_t *config = json_object_get(description, "config");
    struct found_manager *patroni = arena_alloc(arena, sizeof *patroni);

    patroni->kind = &manager_patroni;
    patroni->scope = json_text(config, "scope", "");
    patroni->name = json_text(config, "name", "");
    patroni->version = json_text(description, "version", "");
    patroni->site = found_text(config, "site");
    read_api(patroni, config);
    for (size_t i = 0; i < countof(kinds) && patroni->dcs_kind == NULL; i++)
        if (json_object_get(config, kinds[i]) != NULL) {
            patroni->dcs_kind = kinds[i];
            read_dcs(arena, patroni, json_object_get(config, kinds[i]));
            read_dcs_api(arena, patroni, json_object_get(config, kinds[i]));
        }
    return patroni;
}
