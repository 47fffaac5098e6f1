/* SPDX-License-Identifier: MIT */
#include "agents/sampler/memory.h"

#include <stdcountof.h>

#include "lib/base/clock.h"

enum { LINE_SIZE = 8 * 1024, BUDGET_DIVISOR = 100 /* a hundredth of one processor */ };

void memory_open(struct memory *memory, struct arena *arena, struct stream *stream,
                 struct roster *roster, const _Atomic pid_t *session, int64_t period_ms)
{
    *memory = (struct memory){.stream = stream,
                              .roster = roster,
                              .session = session,
                              .budget_ns = period_ms * NS_PER_MS / BUDGET_DIVISOR,
                              .items = arena_array(arena, PROCESSES_MAX, sizeof *memory->items),
                              .before = arena_array(arena, PROCESSES_MAX, sizeof *memory->items),
                              .line = {.data = arena_alloc(arena, LINE_SIZE), .size = LINE_SIZE}};
}

/* --- who is there ----------------------------------------------------------------------------- */

/* Both lists are by pid, so that one pass brings along what is known of those who are still there.
 */
static void follow_roster(struct memory *memory)
{
    struct memory_item *items = memory->before;
    const struct memory_item *old = memory->items, *end = old + memory->count;
    struct roster *roster = memory->roster;

    pthread_mutex_lock(&roster->lock);
    for (size_t i = 0; i < roster->count; i++) {
        const struct roster_entry *who = &roster->entries[i];

        while (old < end && old->who.pid < who->pid)
            old++;
        bool same = old < end && old->who.pid == who->pid && old->who.serial == who->serial;
        items[i] = same ? *old : (struct memory_item){0};
        items[i].who = *who;
    }
    memory->count = roster->count;
    pthread_mutex_unlock(&roster->lock);
    memory->before = memory->items;
    memory->items = items;
}

/* --- what they hold --------------------------------------------------------------------------- */

/* One that has just ended waits for its next turn, and is off the list by then. */
static void read_item(struct memory *memory, struct memory_item *item)
{
    item->known = pg_memory_read(item->who.pid, &item->memory);
    item->read_ns = clock_boot_ns();
    item->run_ns = item->who.run_ns;
    memory->last = item->who.pid;
}

static size_t place_after(const struct memory *memory, pid_t pid)
{
    size_t at = 0;

    while (at < memory->count && memory->items[at].who.pid <= pid)
        at++;
    return at;
}

static void read_in_turn(struct memory *memory)
{
    int64_t begun_ns = clock_boot_ns(), cpu_ns = clock_thread_cpu_ns(), spent_ns = 0;
    size_t from = place_after(memory, memory->last);

    for (int only_new = 1; only_new >= 0; only_new--)
        for (size_t i = 0; i < memory->count; i++) {
            struct memory_item *item = &memory->items[(from + i) % memory->count];
            bool slept = item->read_ns != 0 && item->run_ns == item->who.run_ns;

            if (spent_ns >= (slept ? memory->budget_ns / 4 : memory->budget_ns))
                continue;
            if (only_new ? item->read_ns == 0 : item->read_ns < begun_ns) {
                read_item(memory, item);
                spent_ns = clock_thread_cpu_ns() - cpu_ns;
            }
        }
}

/* --- the sample ------------------------------------------------------------------------------- */

/* "backend": [processes, of which read, then KiB: own, in swap, shared, files, page tables] */
static void put_sum(struct line *line, const char *class, const struct pg_memory_sum *sum)
{
    const struct pg_memory *memory = &sum->memory;
    const int64_t numbers[] = {sum->processes,         sum->read,          memory->own_kib,
                               memory->swapped_kib,    memory->shared_kib, memory->file_kib,
                               memory->page_tables_kib};

    line_key(line, class);
    line_open(line, '[');
    for (size_t i = 0; i < countof(numbers); i++)
        line_number(line, numbers[i]);
    line_close(line, ']');
}

/* "largest": [pid, class, KiB that it holds] */
static void put_one(struct line *line, const char *name, const struct memory_item *item)
{
    if (item == NULL)
        return;
    line_key(line, name);
    line_open(line, '[');
    line_number(line, item->who.pid);
    line_string(line, pg_class_name(item->who.class));
    line_number(line, pg_memory_held_kib(&item->memory));
    line_close(line, ']');
}

static void put_memory(const struct memory *memory, struct line *line, int64_t now_ns)
{
    struct pg_memory_sum sums[PG_CLASSES] = {0};
    const struct memory_item *largest = NULL, *session = NULL;
    int64_t oldest_ns = now_ns;

    for (size_t i = 0; i < memory->count; i++) {
        const struct memory_item *item = &memory->items[i];
        struct pg_memory_sum *sum = &sums[item->who.class];

        sum->processes++;
        if (!item->known)
            continue;
        sum->read++;
        pg_memory_add(&sum->memory, &item->memory);
        oldest_ns = item->read_ns < oldest_ns ? item->read_ns : oldest_ns;
        if (largest == NULL ||
            pg_memory_held_kib(&item->memory) > pg_memory_held_kib(&largest->memory))
            largest = item;
        if (item->who.pid == *memory->session)
            session = item;
    }
    line_key(line, "memory");
    line_open(line, '{');
    for (int i = 0; i < PG_CLASSES; i++)
        if (sums[i].processes > 0)
            put_sum(line, pg_class_name((enum pg_class) i), &sums[i]);
    line_close(line, '}');
    put_one(line, "largest", largest);
    put_one(line, "session", session);
    line_pair(line, "age_ms", (now_ns - oldest_ns) / NS_PER_MS);
}

void memory_sample(void *argument)
{
    struct memory *memory = argument;
    struct line *line = &memory->line;
    int64_t begun_ns = clock_boot_ns();

    follow_roster(memory);
    memory->begun = memory->begun || memory->count > 0;
    if (!memory->begun) /* nobody has looked for processes yet */
        return;
    read_in_turn(memory);
    int64_t now_ns = clock_boot_ns();
    stream_begin(line, now_ns);
    line_pair(line, "took_us", (now_ns - begun_ns) / 1000);
    put_memory(memory, line, now_ns);
    stream_put(memory->stream, now_ns, true, line);
}
