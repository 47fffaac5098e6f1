/* SPDX-License-Identifier: MIT */
#include "agents/logs/sources.h"

#include <fcntl.h>
#include <limits.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/stat.h>

#include "agents/logs/access.h"
#include "faults/common/daemons.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/container.h"
#include "lib/pg/pg_processes.h"

enum { YEAR_DIGITS = 4 };

bool log_source_is_known(const json_t *source)
{
    return json_object_size(json_object_get(source, "files")) > 0 ||
           json_object_get(source, "unit") != NULL;
}

static void add_pattern(json_t *source, const char *pattern, const char *written)
{
    if (json_object_get(source, "files") == NULL)
        json_object_set_new(source, "files", json_object());
    json_object_set_new(json_object_get(source, "files"), pattern,
                        written != NULL ? json_string(written) : json_null());
}

/* Where a year or a weekday begins in a file name, as from log_filename; NULL: nowhere. */
static const char *find_date(const char *name)
{
    static const char *const days[] = {"Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"};

    for (; *name != '\0'; name++) {
        if (strspn(name, "0123456789") >= YEAR_DIGITS)
            return name;
        for (size_t i = 0; i < countof(days); i++)
            if (strncmp(name, days[i], strlen(days[i])) == 0)
                return name;
    }
    return NULL;
}

/* The file with its successors and rotated copies: "postgresql-*.log*", "manager.log*". */
static void add_file(json_t *source, const char *path, bool written)
{
    OWNED_BUFFER struct buffer pattern = BUFFER(3 * (size_t) PATH_MAX);
    const char *date = find_date(strrchr(path, '/'));
    const char *extension = date != NULL ? strrchr(date, '.') : NULL;

    for (const char *at = path; *at != '\0'; at++) {
        if (extension != NULL && at == date) {
            buffer_puts(&pattern, "*");
            at = extension;
        }
        buffer_printf(&pattern, "%s%c", strchr("*?[\\", *at) != NULL ? "\\" : "", *at);
    }
    buffer_puts(&pattern, "*");
    add_pattern(source, buffer_text(&pattern), written ? path : NULL);
}

/* --- from a process -------------------------------------------------------------------------- */

/* The path of a descriptor that is a regular file open for writing, else NULL. */
static const char *written_file(struct arena *arena, pid_t pid, const char *fd)
{
    const char *link = arena_printf(arena, "/proc/%d/fd/%s", (int) pid, fd);
    char *path = arena_alloc(arena, PATH_MAX);
    struct stat mode, file;

    if (lstat(link, &mode) != 0 || (mode.st_mode & S_IWUSR) == 0 || stat(link, &file) != 0 ||
        !S_ISREG(file.st_mode) || file.st_nlink == 0 || readlink(link, path, PATH_MAX - 1) < 0)
        return NULL;
    return path[0] == '/' ? container_host_path(arena, container_holds(pid) ? pid : 0, path) : NULL;
}

static bool add_open_logs(struct arena *arena, pid_t pid, json_t *source)
{
    OWNED_DIR DIR *fds = opendir(arena_printf(arena, "/proc/%d/fd", (int) pid));
    bool found = false;

    for (const struct dirent *entry; fds != NULL && (entry = readdir(fds)) != NULL;) {
        const char *path = written_file(arena, pid, entry->d_name);
        if (strtol(entry->d_name, NULL, 10) > STDERR_FILENO && path != NULL &&
            log_is_named_like_one(path)) {
            add_file(source, path, true);
            found = true;
        }
    }
    return found;
}

/* The innermost service in its cgroup's path: "0::/system.slice/postgresql.service". */
static void note_own_unit(struct arena *arena, pid_t pid, json_t *source)
{
    OWNED_FILE FILE *file = fopen(arena_printf(arena, "/proc/%d/cgroup", (int) pid), "re");
    char line[PATH_MAX];

    while (file != NULL && fgets(line, sizeof line, file) != NULL) {
        char *rest = line;
        for (const char *part; (part = strsep(&rest, "/\n")) != NULL;) {
            const char *suffix = strrchr(part, '.');
            if (suffix != NULL && strcmp(suffix, ".service") == 0)
                json_object_set_new(source, "own_unit", json_string(part));
        }
    }
}

static void add_stderr(struct arena *arena, pid_t pid, json_t *source)
{
    const char *path = written_file(arena, pid, "2");

    if (path != NULL)
        add_file(source, path, true);
    else if (json_object_get(source, "own_unit") != NULL)
        json_object_set(source, "unit", json_object_get(source, "own_unit"));
}

/* --- the daemons ----------------------------------------------------------------------------- */

static void add_configured(struct arena *arena, const char *configured, json_t *source)
{
    static const char journal[] = "journal:";

    if (strncmp(configured, journal, sizeof journal - 1) == 0) {
        json_object_set_new(source, "unit", json_string(configured + sizeof journal - 1));
        return;
    }
    add_pattern(source, configured, NULL);
    add_pattern(source, arena_printf(arena, "%s[.-][0-9]*", configured), NULL); /* rotated */
}

/* The logging collector lists "stderr log/postgresql-Mon.log", then csvlog, then jsonlog. */
static bool add_current_logfile(struct arena *arena, const struct session_database *database,
                                json_t *source)
{
    OWNED_FD int fd = open(arena_printf(arena, "%s/current_logfiles", database->data),
                           O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    char line[PATH_MAX] = "";

    if (fd < 0 || read(fd, line, sizeof line - 1) <= 0)
        return false;
    line[strcspn(line, "\n")] = '\0';
    const char *blank = strchr(line, ' ');
    const char *path = blank != NULL ? container_server_path(arena, database->data,
                                                             database->container_data, blank + 1)
                                     : NULL;
    if (path != NULL)
        add_file(source, path, false);
    return path != NULL;
}

void log_source_of_postgresql(const struct session *session, json_t *source)
{
    OWNED_ARENA struct arena *arena = arena_new();
    pid_t postmaster = pg_postmaster(session->database.data);

    if (postmaster != 0)
        note_own_unit(arena, postmaster, source);
    if (session->postgresql_log != NULL)
        add_configured(arena, session->postgresql_log, source);
    else if (!add_current_logfile(arena, &session->database, source) && postmaster != 0)
        add_stderr(arena, postmaster, source);
}

void log_source_of_manager(const struct session *session, const char *daemon, json_t *source)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct daemon_processes found = {0};
    bool running =
        daemon_find_manager(arena, daemon, session->database.data, &found, NULL) == STATUS_OK &&
        (session->database.container_data == NULL || container_holds(found.items[0].pid));

    if (running)
        note_own_unit(arena, found.items[0].pid, source);
    /* A server that fails before its logging collector starts writes to the manager's stderr. */
    const char *collector = arena_printf(arena, "%s/current_logfiles", session->database.data);
    bool has_log = session->patroni_log != NULL;
    if (has_log)
        add_configured(arena, session->patroni_log, source);
    else
        has_log = running && add_open_logs(arena, found.items[0].pid, source);
    if (running && json_object_get(source, "unit") == NULL &&
        (!has_log || access(collector, F_OK) == 0))
        add_stderr(arena, found.items[0].pid, source);
}

void log_source_of_etcd(json_t *source)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct daemon_processes found = {0};

    if (daemon_find(arena, "etcd", &found, NULL) != STATUS_OK ||
        container_holds(found.items[0].pid))
        return;
    note_own_unit(arena, found.items[0].pid, source);
    if (!add_open_logs(arena, found.items[0].pid, source))
        add_stderr(arena, found.items[0].pid, source);
}
