/* SPDX-License-Identifier: MIT */
#include "topologies/ssh/passphrases.h"

#include <string.h>

#include "lib/base/file.h"
#include "topologies/ssh/memory_file.h"
#include "topologies/ssh/secret.h"

struct asked_key {
    const char *path;
    size_t number; /* of its passphrase, from 1; 0: no answer */
    struct asked_key *next;
};

static struct {
    struct arena *arena;
    const struct memory_file *file;
    struct asked_key *asked;
    size_t count;
} store;

static bool put(const char *key, const char *passphrase)
{
    return file_write_all(store.file->fd, key, strlen(key) + 1) &&
           file_write_all(store.file->fd, passphrase, strlen(passphrase) + 1);
}

static enum status create(struct error *err)
{
    const char *given = secret_from_environment(SECRET_PASSPHRASE);

    if (store.arena == NULL)
        store.arena = arena_new();
    enum status status = memory_file_new(store.arena, "", &store.file, err);
    if (status == STATUS_OK && given != NULL && !put("", given))
        return error_system(err, "could not keep the passphrase");
    return status;
}

enum status passphrases_open(const char **ret_path, struct error *err)
{
    if (store.file == NULL)
        TRY(create(err));
    *ret_path = store.file->path;
    return STATUS_OK;
}

size_t passphrases_count(void)
{
    return store.count;
}

static struct asked_key *ask(const char *key)
{
    struct asked_key *asked = arena_alloc(store.arena, sizeof *asked);
    char passphrase[SECRET_SIZE];

    *asked = (struct asked_key){.path = arena_strdup(store.arena, key), .next = store.asked};
    if (secret_ask(arena_printf(store.arena, "Passphrase for %s: ", key), passphrase) &&
        put(key, passphrase))
        asked->number = ++store.count;
    explicit_bzero(passphrase, sizeof passphrase);
    return asked;
}

size_t passphrases_ask(const char *key)
{
    if (store.file == NULL || secret_from_environment(SECRET_PASSPHRASE) != NULL)
        return 0;
    for (const struct asked_key *asked = store.asked; asked != NULL; asked = asked->next)
        if (strcmp(asked->path, key) == 0)
            return asked->number;
    store.asked = ask(key);
    return store.asked->number;
}
