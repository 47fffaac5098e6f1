/* SPDX-License-Identifier: MIT */
/* Tells the redactor (lib/base/redact.h) the passwords that libpq would find. */
#ifndef ORDEAL_LIB_PG_SECRETS_H
#define ORDEAL_LIB_PG_SECRETS_H

/* All passwords in that file, if it can be read. */
void pg_secrets_learn_passfile(const char *path);
/* The secrets in this process's environment, and in the passfile that it implies. */
void pg_secrets_learn_own(void);

#endif
