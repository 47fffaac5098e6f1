/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/logs/log_lines.h"

#include <ctype.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "orchestrator/analysis/logs/log_index.h"
#include "orchestrator/analysis/series.h"

enum { MOST_REPEATS = 300 }; /* repeated lines of one log */

struct reader {
    const struct analysis *analysis;
    int folder;
    int64_t duration_ms;
    size_t bytes_left;
};

struct candidate {
    int64_t bytes; /* series_sort_items() sorts by it */
    const char *name;
};

/* --- choosing lines --------------------------------------------------------------------------- */

static int64_t distance_to_fault_ms(const struct record *record, struct opt_int at_ms)
{
    int64_t nearest_ms = INT32_MAX;

    RECORD_EACH (record, fault_injected, fault) {
        int64_t ms = llabs((fault->head.t - record->start->head.t) / NS_PER_MS - at_ms.value);

        nearest_ms = at_ms.known && ms < nearest_ms ? ms : nearest_ms;
    }
    return nearest_ms;
}

static int64_t rank_of(const struct record *record, const struct log_entry *entry)
{
    int64_t class = entry->line.repeated ? 4 : (entry->first ? 0 : 2) + !entry->line.severe;

    return (class << 32) + distance_to_fault_ms(record, entry->line.since_start_ms);
}

/* Leaves the entries that fit, in their order, and returns their cost. */
static size_t choose(const struct record *record, struct log_index *index, size_t bytes)
{
    struct log_entry *items = index->entries.items;
    size_t count = 0, cost = 0, repeats = 0;

    EACH (entry, index->entries)
        entry->rank = rank_of(record, entry);
    series_sort_items(items, index->entries.count, sizeof *items);
    for (; count < index->entries.count && cost + items[count].cost <= bytes; count++) {
        if (items[count].line.repeated && repeats++ == MOST_REPEATS)
            break;
        cost += items[count].cost;
        items[count].rank = items[count].offset;
    }
    index->entries.count = count;
    series_sort_items(items, count, sizeof *items);
    return cost;
}

static const char *text_of(struct arena *arena, int fd, const struct log_entry *entry)
{
    size_t length = entry->length < LOG_LINE_BYTES ? entry->length : LOG_LINE_BYTES;
    char shown[LOG_LINE_BYTES + 1];
    char line[LOG_LINE_BYTES + 2] = ""; /* one byte more than fits shows that the line goes on */
    ssize_t got = pread(fd, line, length + (length < entry->length), entry->offset);

    for (ssize_t i = 0; i < got; i++)
        if (iscntrl((unsigned char) line[i]))
            line[i] = ' ';
    utf8_print(shown, sizeof shown, "%s", line);
    return arena_strdup(arena, shown);
}

/* --- one file --------------------------------------------------------------------------------- */

/* The nodes of a lab share the host's kernel. */
static bool is_shared(const struct analysis *analysis, const char *name)
{
    return strcmp(analysis->record->topology->kind, "lab") == 0 &&
           fnmatch("*-kernel.log", name, 0) == 0;
}

/* NODE-SOURCE.log; both may contain hyphens. */
static struct log_file file_named(const struct analysis *analysis, const char *name)
{
    struct log_file file = {.path = utf8_repair(arena_printf(analysis->arena, "logs/%s", name))};
    size_t skip = 0;

    EACH (node, analysis->record->topology->nodes) {
        size_t length = strlen(node->name);

        if (length >= skip && strncmp(name, node->name, length) == 0 && name[length] == '-') {
            file.node = node->name;
            skip = length + 1;
        }
    }
    const char *end = strrchr(name + skip, '.');
    file.source = utf8_repair(arena_strndup(analysis->arena, name + skip,
                                            end == NULL ? 0 : (size_t) (end - name) - skip));
    return file;
}

/* Without a measurement, the node's wall clock is taken to agree with the orchestrator's. */
static int64_t start_ms_on(const struct record *record, const char *node)
{
    int64_t start_ms = log_time_of(record->start->wall).ms;

    RECORD_EACH (record, clock, clock)
        if (node != NULL && strcmp(clock->node, node) == 0 && clock->wall_ahead_ms.known)
            return start_ms + clock->wall_ahead_ms.value;
    return start_ms;
}

static bool read_file(struct reader *reader, const char *name, size_t bytes, struct log_file *log)
{
    const struct record *record = reader->analysis->record;
    struct arena *arena = reader->analysis->arena;
    OWNED_ARENA struct arena *scratch = arena_new();
    OWNED_FD int fd = openat(reader->folder, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    OWNED_FILE FILE *file = fd < 0 ? NULL : fdopen(fd, "r");

    if (file == NULL)
        return false;
    take_fd(&fd);
    *log = file_named(reader->analysis, name);
    struct log_index index =
        log_index_of(scratch, file, start_ms_on(record, log->node), reader->duration_ms);
    if (is_shared(reader->analysis, name))
        log->node = NULL;
    reader->bytes_left -= choose(record, &index, bytes);
    log->total = index.total;
    log->items = arena_array(arena, index.entries.count, sizeof *log->items);
    EACH (entry, index.entries) {
        entry->line.text = text_of(arena, fileno(file), entry);
        log->items[log->count++] = entry->line;
    }
    return true;
}

/* --- the directory ---------------------------------------------------------------------------- */

static int is_log(const struct dirent *entry)
{
    const char *suffix = strrchr(entry->d_name, '.');

    return entry->d_name[0] != '.' && suffix != NULL && strcmp(suffix, ".log") == 0;
}

/* Only regular files: a link could bring any file of this host into a report that is passed on. */
static size_t list_files(struct arena *arena, int folder, struct candidate *files,
                         size_t *ret_unread)
{
    OWNED_MEMORY struct dirent **entries = NULL;
    int found = scandirat(folder, ".", &entries, is_log, alphasort);
    size_t count = 0;

    for (int i = 0; i < found; i++) {
        OWNED_MEMORY struct dirent *entry = entries[i];
        struct stat status;

        if (count < LOGS_FILES &&
            fstatat(folder, entry->d_name, &status, AT_SYMLINK_NOFOLLOW) == 0 &&
            S_ISREG(status.st_mode))
            files[count++] = (struct candidate){status.st_size, arena_strdup(arena, entry->d_name)};
        else
            ++*ret_unread;
    }
    return count;
}

/* Keeps the last copy of the shared log, which is the longest. Returns the new count. */
static size_t drop_copies(const struct analysis *analysis, struct candidate *files, size_t count)
{
    size_t last = count, kept = 0;

    for (size_t i = 0; i < count; i++)
        last = is_shared(analysis, files[i].name) ? i : last;
    for (size_t i = 0; i < count; i++)
        if (i == last || !is_shared(analysis, files[i].name))
            files[kept++] = files[i];
    return kept;
}

static int by_path(const void *left, const void *right)
{
    return strcmp(((const struct log_file *) left)->path, ((const struct log_file *) right)->path);
}

static int64_t duration_ms_of(const struct record *record)
{
    int64_t end_ns = record->start->head.t;

    RECORD_EVENTS (record, event)
        end_ns = MAX(end_ns, event->t);
    return (end_ns - record->start->head.t) / NS_PER_MS;
}

/* The smallest file comes first, so that the larger ones share what it does not need. */
struct logs logs_read(const struct analysis *analysis, const char *source)
{
    struct arena *arena = analysis->arena;
    const char *path = arena_printf(arena, "%s/logs", analysis->record->folder);
    OWNED_FD int folder = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct reader reader = {analysis, folder, duration_ms_of(analysis->record), LOGS_BYTES};
    struct candidate files[LOGS_FILES];
    struct logs logs = {0};
    size_t count = folder < 0 ? 0 : list_files(arena, folder, files, &logs.unread);

    logs.items = arena_array(arena, count + 1, sizeof *logs.items);
    series_sort_items(files, count, sizeof files[0]);
    count = drop_copies(analysis, files, count);
    for (size_t i = 0; i < count; i++) {
        if (source != NULL && strcmp(file_named(analysis, files[i].name).source, source) != 0)
            continue;
        bool read = read_file(&reader, files[i].name, reader.bytes_left / (count - i),
                              &logs.items[logs.count]);
        logs.count += read;
        logs.unread += !read;
    }
    qsort(logs.items, logs.count, sizeof *logs.items, by_path);
    return logs;
}
