/* SPDX-License-Identifier: MIT */
/*
 * A server is recognised by its working directory, which every process of PostgreSQL keeps on the
 * data directory, and which still tells after the postmaster is dead or the folder was erased. The
 * directory is compared by device and inode, so that symbolic links do not matter.
 */
#include "lib/pg/pg_processes.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/data/list.h"
#include "lib/kernel/proc.h"
#include "lib/os/container.h"
#include "lib/os/owner.h"

enum { TITLE_SIZE = 1024 };

static const char *const class_names[] = {
    [PG_POSTMASTER] = "postmaster",     [PG_BACKEND] = "backend",
    [PG_CHECKPOINTER] = "checkpointer", [PG_BGWRITER] = "bgwriter",
    [PG_WALWRITER] = "walwriter",       [PG_WALSENDER] = "walsender",
    [PG_WALRECEIVER] = "walreceiver",   [PG_STARTUP] = "startup",
    [PG_ARCHIVER] = "archiver",         [PG_LOGGER] = "logger",
    [PG_AUTOVACUUM] = "autovacuum",     [PG_OTHER] = "other",
};

enum { CLASS_COUNT = countof(class_names) };

/* First words of the titles that PostgreSQL 13 to 19 give their auxiliary processes. */
static const struct {
    const char *words;
    enum pg_class class;
} title_table[] = {
    {"checkpointer", PG_CHECKPOINTER},
    {"background writer", PG_BGWRITER},
    {"walwriter", PG_WALWRITER},
    {"walsender", PG_WALSENDER},
    {"walreceiver", PG_WALRECEIVER},
    {"startup", PG_STARTUP},
    {"archiver", PG_ARCHIVER},
    {"logger", PG_LOGGER},
    {"syslogger", PG_LOGGER},
    {"autovacuum launcher", PG_AUTOVACUUM},
    {"autovacuum worker", PG_AUTOVACUUM},
    {"logical replication", PG_OTHER},
    {"parallel worker", PG_OTHER},
    {"stats collector", PG_OTHER},
};

const char *pg_class_name(enum pg_class class)
{
    return (size_t) class < CLASS_COUNT ? class_names[class] : "other";
}

enum status pg_class_from_name(const char *name, enum pg_class *ret_class, struct error *err)
{
    OWNED_BUFFER struct buffer known = BUFFER(1024);

    for (size_t i = 0; i < CLASS_COUNT; i++) {
        if (strcmp(class_names[i], name) == 0) {
            *ret_class = (enum pg_class) i;
            return STATUS_OK;
        }
        buffer_printf(&known, "%s%s", i == 0 ? "" : ", ", class_names[i]);
    }
    error_set(err, STATUS_INVALID, "unknown PostgreSQL process class \"%s\"", name);
    error_hint(err, "Known classes: %s.", buffer_text(&known));
    return STATUS_INVALID;
}

static bool begins_with_words(const char *text, const char *words)
{
    size_t length = strlen(words);

    return strncmp(text, words, length) == 0 && (text[length] == '\0' || text[length] == ' ');
}

static bool auxiliary_class(const char *title, enum pg_class *ret_class)
{
    for (size_t i = 0; i < countof(title_table); i++) {
        if (begins_with_words(title, title_table[i].words)) {
            *ret_class = title_table[i].class;
            return true;
        }
    }
    return false;
}

/* A word like "10.0.0.2(51234)": where a client of TCP comes from. */
static bool is_remote_end(const char *word, size_t length)
{
    size_t digits = 0;

    if (length < 4 || word[length - 1] != ')')
        return false;
    while (digits + 2 < length && isdigit((unsigned char) word[length - 2 - digits]))
        digits++;
    return digits > 0 && digits + 2 < length && word[length - 2 - digits] == '(';
}

/* Sessions are titled "user database [local] activity" or "user database host(port) activity". */
static bool is_session(const char *title)
{
    for (const char *word = title; *word != '\0';) {
        size_t length = strcspn(word, " ");
        if ((length == 7 && memcmp(word, "[local]", 7) == 0) || is_remote_end(word, length))
            return true;
        word += length + strspn(word + length, " ");
    }
    return false;
}

enum pg_class pg_class_of_title(const char *title)
{
    enum pg_class class = PG_OTHER;
    const char *after_cluster = strstr(title, ": ");

    /* with cluster_name set, titles begin with it: "15/main: checkpointer " */
    if (auxiliary_class(title, &class) ||
        (after_cluster != NULL && auxiliary_class(after_cluster + 2, &class)))
        return class;
    return is_session(title) ? PG_BACKEND : PG_OTHER;
}

/* What a scan of /proc looks for. */
struct search {
    struct arena *arena;
    const char *data_directory;
    struct stat directory;
    bool directory_exists;
    bool unreadable;  /* its file system answers nothing: its name must do */
    pid_t postmaster; /* from postmaster.pid, so in its own PID namespace; 0: none */
    struct pg_processes found;
};

/* 0: the file names none; -1: an I/O error. In single-user mode, the PID has a minus sign. */
static pid_t pid_of_file(const char *data_directory, bool single)
{
    char path[PATH_MAX], line[32] = "";

    if (snprintf(path, sizeof path, "%s/postmaster.pid", data_directory) >= (int) sizeof path)
        return 0;
    if (file_read_text(path, line, sizeof line) < 0 && errno == EIO)
        return -1;
    long pid = (line[0] == '-') == single ? strtol(line + (single ? 1 : 0), NULL, 10) : 0;
    return pid > 0 && pid <= INT_MAX ? (pid_t) pid : 0;
}

/* A folder's name as links in /proc show it, known to the kernel without asking the file system. */
static bool resolve(const char *path, char target[PATH_MAX])
{
    OWNED_FD int fd = open(path, O_PATH | O_CLOEXEC);
    char link[64];

    snprintf(link, sizeof link, "fd/%d", fd);
    return fd >= 0 && proc_link(PROC_SELF, link, target);
}

static bool runs_in_directory(const struct search *search, pid_t pid)
{
    char link[64];
    struct stat directory;

    snprintf(link, sizeof link, "/proc/%d/cwd", (int) pid);
    if (search->directory_exists && stat(link, &directory) == 0 &&
        directory.st_dev == search->directory.st_dev &&
        directory.st_ino == search->directory.st_ino)
        return process_is_trusted(pid, directory.st_uid);
    /* An erased directory is still known to the kernel, as "/path (deleted)". */
    char target[PATH_MAX];
    size_t known = strlen(search->data_directory);
    if (!proc_link(pid, "cwd", target) || strncmp(target, search->data_directory, known) != 0)
        return false;
    return strcmp(target + known, " (deleted)") == 0 ||
           (search->unreadable && target[known] == '\0');
}

/* The command line with blanks between its words; PostgreSQL writes its title over it. */
static bool read_title(pid_t pid, char title[TITLE_SIZE])
{
    ssize_t length = proc_read(pid, "cmdline", title, TITLE_SIZE);

    if (length <= 0)
        return false;
    while (length > 0 && title[length - 1] == '\0')
        length--;
    for (ssize_t i = 0; i < length; i++)
        if (title[i] == '\0')
            title[i] = ' ';
    title[length] = '\0';
    return true;
}

/* What is behind "postgres: "; NULL when a title does not begin with it. */
static const char *after_prefix(const char *title)
{
    static const char prefix[] = "postgres: ";

    return strncmp(title, prefix, sizeof prefix - 1) == 0 ? title + sizeof prefix - 1 : NULL;
}

bool pg_process_class(pid_t pid, enum pg_class *ret_class)
{
    char title[TITLE_SIZE];
    const char *name = read_title(pid, title) ? after_prefix(title) : NULL;

    if (name != NULL)
        *ret_class = pg_class_of_title(name);
    return name != NULL;
}

static bool runs_postgres(pid_t pid)
{
    char target[PATH_MAX];
    const char *name = proc_link(pid, "exe", target) ? strrchr(target, '/') : NULL;

    return name != NULL && begins_with_words(name + 1, "postgres");
}

static bool knows_itself_as(pid_t pid, pid_t inner)
{
    return inner > 0 && container_inner_pid(pid) == inner;
}

static void keep(struct search *search, struct pg_process process)
{
    struct pg_processes *found = &search->found;

    *LIST_ADD(search->arena, *found) = process;
    if (process.class == PG_POSTMASTER) {
        found->items[found->count - 1] = found->items[0];
        found->items[0] = process;
    }
}

static void consider(struct search *search, pid_t pid)
{
    struct pg_process process = {.class = PG_OTHER};
    char title[TITLE_SIZE];

    if (!runs_in_directory(search, pid) || !read_title(pid, title))
        return;
    const char *name = after_prefix(title);
    /* what commands the server runs (archive_command) shares its directory, but is not the server
     */
    if (name == NULL && !runs_postgres(pid))
        return;
    if (process_identify(pid, &process.id, NULL) != STATUS_OK)
        return;
    process.title = arena_strdup(search->arena, name != NULL ? name : title);
    if (name == NULL && (search->unreadable || knows_itself_as(pid, search->postmaster)))
        process.class = PG_POSTMASTER; /* it alone keeps its command line */
    else if (name != NULL)
        process.class = pg_class_of_title(process.title);
    keep(search, process);
}

enum status pg_processes_list(struct arena *arena, const char *data_directory,
                              struct pg_processes *ret_processes, struct error *err)
{
    struct search search = {.arena = arena, .data_directory = data_directory};
    char resolved[PATH_MAX];

    search.directory_exists = stat(data_directory, &search.directory) == 0;
    int problem = search.directory_exists ? 0 : errno;
    search.unreadable = problem != 0 && problem != ENOENT;
    bool sure = !search.unreadable || resolve(data_directory, resolved);
    if (search.unreadable && sure)
        search.data_directory = resolved;
    search.postmaster = pid_of_file(data_directory, false);
    search.unreadable |= search.postmaster < 0; /* after a shutdown, ext4 still answers stat() */
    OWNED_DIR DIR *proc = proc_open();
    if (proc == NULL)
        return error_system(err, "could not open /proc");
    for (pid_t pid; (pid = proc_next(proc)) != 0;)
        consider(&search, pid);
    if (errno != 0)
        return error_system(err, "could not read /proc");
    errno = problem;
    if (search.found.count == 0 && !sure) /* it may go by another name */
        return error_system(err, "could not stat the data directory %s", data_directory);
    *ret_processes = search.found;
    return STATUS_OK;
}

static bool holds_lock(const struct search *search, pid_t pid)
{
    return runs_in_directory(search, pid) && knows_itself_as(pid, search->postmaster) &&
           process_is_trusted(pid, search->directory.st_uid);
}

/* The pid of a server in a container can belong to any process of the host. */
static pid_t lock_holder(const char *data_directory, bool single)
{
    pid_t named = pid_of_file(data_directory, single);
    struct search search = {.data_directory = data_directory, .postmaster = named};

    if (named <= 0)
        return 0;
    search.directory_exists = stat(data_directory, &search.directory) == 0;
    bool on_host = holds_lock(&search, named);
    if (on_host && runs_postgres(named))
        return named;
    OWNED_DIR DIR *proc = proc_open();
    for (pid_t pid; (pid = proc_next(proc)) != 0;)
        if (runs_postgres(pid) && holds_lock(&search, pid))
            return pid;
    return on_host && named > 1 ? named : 0;
}

pid_t pg_postmaster(const char *data_directory)
{
    return lock_holder(data_directory, false);
}

bool pg_postmaster_is_up(const char *data_directory)
{
    char path[PATH_MAX], text[2 * PATH_MAX];

    snprintf(path, sizeof path, "%s/postmaster.pid", data_directory);
    return file_read_text(path, text, sizeof text) > 0 &&
           (strstr(text, "\nready   \n") != NULL || strstr(text, "\nstandby \n") != NULL);
}

pid_t pg_single_user(const char *data_directory)
{
    return lock_holder(data_directory, true);
}

pid_t pg_host_pid(const char *data_directory, pid_t pid)
{
    return data_directory != NULL ? container_host_pid(pg_postmaster(data_directory), pid) : 0;
}
