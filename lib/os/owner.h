/* SPDX-License-Identifier: MIT */
/*
 * Root runs nothing that another user chose. A program or an environment that comes from the
 * cluster is started with owner_of() as the `user` of its process_spec. Any user can give a process
 * any name and command line, so only its user IDs show whose it is.
 */
#ifndef ORDEAL_LIB_OWNER_H
#define ORDEAL_LIB_OWNER_H

#include <pwd.h>
#include <sys/types.h>

#include "lib/base/arena.h"

enum { NOBODY = 65534 }; /* the user and the group */

/*
 * A name, or "#UID" if the host has none. Never root: "postgres" if the directory is missing, or
 * is root's, as a new volume is.
 */
const char *owner_of(struct arena *arena, const char *data_directory);
/* Always "#UID": an account of the host that has the uid of a container's user is somebody else. */
const char *owner_in_container(struct arena *arena, const char *data_directory);
/* getpwnam() that also knows "#UID", as a user without groups or a home directory. */
const struct passwd *owner_account(const char *user);
/* False if the process is gone, or its real, effective and saved user IDs differ. */
bool process_user(pid_t pid, uid_t *ret_user);
/* Are those three IDs all the owner's, or all root's? */
bool process_is_trusted(pid_t pid, uid_t owner);

/* The text of owner.sh, which precedes each script that uses its functions. */
extern const char owner_sh[];

#endif
