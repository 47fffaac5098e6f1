/* SPDX-License-Identifier: MIT */
/* The configuration that an HA manager gives a member according to its role. */
#ifndef ORDEAL_AGENTS_POSTGRES_DESCRIBE_ROLES_H
#define ORDEAL_AGENTS_POSTGRES_DESCRIBE_ROLES_H

#include "agents/postgres/postgres_local.h"
#include "lib/data/list.h"

/* With the value that it has in the role in which it acts. */
struct role_setting {
    const char *name;
    const char *type, *unit; /* as in pg_settings; "" if the server does not know the name */
    const char *value;       /* as pg_settings.setting spells it */
    bool is_default;
};

struct roles {
    LIST_OF(struct role_setting) settings; /* only those that depend on the role */
    struct values files;                   /* as in node_manager.read_roles() */
};

/* Empty without such a manager. */
enum status roles_read(struct arena *arena, const struct session *session, PGconn *connection,
                       int64_t deadline_ns, struct roles *ret_roles, struct error *err);
/* `present` if the setting does not depend on the role. */
const char *roles_value(const struct roles *roles, const char *name, const char *present);

#endif
