/* SPDX-License-Identifier: MIT */
/* Where a key's passphrase and the sudo password come from: the environment or the terminal. */
#ifndef ORDEAL_TOPOLOGIES_SSH_SECRET_H
#define ORDEAL_TOPOLOGIES_SSH_SECRET_H

enum { SECRET_SIZE = 1024 };

enum secret_kind { SECRET_PASSPHRASE, SECRET_SUDO_PASSWORD, SECRET_KINDS };

/* Moves both variables out of the environment, so that no child inherits them. */
void secret_take_environment(void);
/* The name of the variable. */
const char *secret_variable(enum secret_kind kind);
/* The value that the variable had, without a final newline; NULL if it was unset or empty. */
const char *secret_from_environment(enum secret_kind kind);
/* Reads a line from /dev/tty without echo. False if there is no terminal or no answer. */
bool secret_ask(const char *prompt, char ret_secret[SECRET_SIZE]);

#endif
