/* SPDX-License-Identifier: MIT */
/* The secrets that the programs of a node may print. What cannot be read is skipped. */
#include <dirent.h>
#include <fcntl.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/stat.h>

#include "agents/core/session.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/data/json.h"
#include "lib/os/container.h"
#include "lib/os/process.h"
#include "lib/pg/backup_environment.h"
#include "lib/pg/pg_processes.h"

enum { FILE_BYTES = 64 * 1024 };

/* Another user may have put a device or a FIFO there, which must not be opened. */
static const char *text_of(struct arena *arena, pid_t container, const char *path)
{
    const char *found = container_host_path(arena, container, path);
    OWNED_FD int fd = found != NULL ? open(found, O_PATH | O_CLOEXEC) : -1;
    struct stat info;

    if (fd < 0 || fstat(fd, &info) != 0 || !S_ISREG(info.st_mode) || info.st_size == 0 ||
        info.st_size > FILE_BYTES)
        return "";
    char *text = arena_alloc(arena, (size_t) info.st_size + 1);
    file_read_text(arena_printf(arena, "/proc/self/fd/%d", fd), text, (size_t) info.st_size + 1);
    return text;
}

static void learn_envdir(struct arena *arena, pid_t container, const char *path)
{
    const char *found = container_host_path(arena, container, path);
    DIR *directory = found != NULL ? opendir(found) : NULL;

    if (directory == NULL)
        return;
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;)
        redact_learn_variable(
            entry->d_name,
            text_of(arena, container, arena_printf(arena, "%s/%s", path, entry->d_name)));
    closedir(directory);
}

static void learn_archiver(struct arena *arena, pid_t container, const json_t *archive,
                           const char *const *environment)
{
    const char *const *argv = json_argv(arena, json_object_get(archive, "back_up"));

    redact_learn_from(
        text_of(arena, container,
                archiver_config_file(json_text(archive, "config", ""), argv, environment)));
    if (argv == NULL)
        return;
    redact_learn_command(argv);
    for (; argv[0] != NULL && argv[1] != NULL; argv++)
        if (strcmp(basename(argv[0]), "envdir") == 0)
            learn_envdir(arena, container, argv[1]);
}

const char *const *session_secrets(struct arena *arena, const struct session *session)
{
    enum { PASSWORD_BYTES = 1024 };
    const char *const files[] = {
        session->database.superuser_password_file, session->database.workload_password_file,
        session->database.replication_password_file, session->ha.api.password_file};
    size_t file_count = countof(files), count = 0;
    const char **secrets = arena_array(arena, file_count + 1, sizeof *secrets);

    for (size_t i = 0; i < file_count; i++) {
        char *secret = arena_alloc(arena, PASSWORD_BYTES);
        if (files[i] != NULL && pg_password(files[i], secret, PASSWORD_BYTES, NULL) == STATUS_OK)
            secrets[count++] = secret;
    }
    /* archive_command inherits it */
    const char *const *environment =
        session->is_database && session->database.data != NULL
            ? process_environment(arena, pg_postmaster(session->database.data))
            : NULL;
    if (session->archive != NULL)
        learn_archiver(
            arena, container_for_programs(session->database.data, session->database.container_data),
            session->archive, environment);
    if (environment != NULL)
        redact_learn_environment(environment);
    return secrets;
}
