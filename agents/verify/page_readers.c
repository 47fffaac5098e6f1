/* SPDX-License-Identifier: MIT */
/*
 * Each reader takes the next file, and then one range of it after the other. When no file is left,
 * it joins those that are still being read, so that one large table keeps all of them busy.
 *
 * The readers only count valid pages. A file is valid if that count reaches its size, so neither an
 * error nor the death of a reader can make it look so.
 */
#include "agents/verify/page_readers.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/container.h"
#include "lib/os/cores.h"
#include "lib/os/process.h"
#include "lib/os/work.h"

enum { READERS_MIN = 4, READERS_MAX = 8, READER_NICE = 10 };
enum { RANGE_PAGES = 128 * CHUNK_PAGES, REFRESH_MS = 100 };

struct file_progress {
    _Atomic bool measured; /* `blocks` is known */
    _Atomic int64_t blocks, next_block, valid_blocks;
};

/* In memory that all readers share. */
struct board {
    _Atomic size_t next_file;
    _Atomic uint64_t wal_end;
    _Atomic int64_t valid_blocks;
    struct file_progress files[];
};

struct readers {
    const struct page_scan *scan;
    int root;
    struct relation_files files;
    struct board *board;
    unsigned char *pages; /* a chunk; each process has its own copy */
};

/* A container's user may have no access to the host's path of its volume. */
int page_readers_open(int root, const char *path, int flags)
{
    return root >= 0 ? container_open_file(root, path, flags) : open(path, flags | O_CLOEXEC);
}

/* ---- a reader ---- */

static bool is_valid_chunk(const struct readers *readers, const struct relation_file *file, int fd,
                           int64_t block, int64_t count)
{
    struct data_page_rules rules = readers->scan->rules;
    int64_t bytes = (int64_t) rules.bytes;

    if (pread(fd, readers->pages, (size_t) (count * bytes), block * bytes) != count * bytes)
        return false;
    rules.wal_end = readers->board->wal_end;
    for (int64_t i = 0; i < count; i++)
        if (data_page_problem(readers->pages + i * bytes,
                              file->first_block + (uint32_t) (block + i), &rules) != NULL)
            return false;
    return true;
}

static void read_ranges(const struct readers *readers, size_t index, int fd)
{
    struct file_progress *progress = &readers->board->files[index];
    int64_t blocks = progress->blocks;

    if (blocks > CHUNK_PAGES)
        posix_fadvise(fd, 0, 0, POSIX_FADV_SEQUENTIAL);
    for (int64_t first; (first = atomic_fetch_add(&progress->next_block, RANGE_PAGES)) < blocks;)
        for (int64_t block = first; block < MIN(first + RANGE_PAGES, blocks);
             block += CHUNK_PAGES) {
            int64_t count = MIN(CHUNK_PAGES, blocks - block);

            if (!is_valid_chunk(readers, &readers->files.items[index], fd, block, count)) {
                progress->next_block = blocks; /* the whole file will be read again */
                return;
            }
            progress->valid_blocks += count;
            readers->board->valid_blocks += count;
        }
}

static void read_file(const struct readers *readers, size_t index)
{
    struct file_progress *progress = &readers->board->files[index];
    off_t bytes = (off_t) readers->scan->rules.bytes;
    OWNED_FD int fd = page_readers_open(readers->root, readers->files.items[index].path,
                                        O_RDONLY | O_NONBLOCK | O_NOCTTY);
    struct stat info;

    if (fd < 0 || fstat(fd, &info) != 0 || !S_ISREG(info.st_mode) || info.st_size % bytes != 0 ||
        info.st_size / bytes > readers->scan->segment_blocks)
        return;
    if (!progress->measured) {
        progress->blocks = info.st_size / bytes;
        progress->measured = true;
    }
    read_ranges(readers, index, fd);
}

static int run_reader(void *argument)
{
    const struct readers *readers = argument;
    struct board *board = readers->board;

    setpriority(PRIO_PROCESS, 0, READER_NICE);
    for (size_t i; (i = board->next_file++) < readers->files.count;)
        read_file(readers, i);
    for (size_t i = 0; i < readers->files.count; i++)
        if (board->files[i].measured && board->files[i].next_block < board->files[i].blocks)
            read_file(readers, i);
    return 0;
}

/* ---- all of them ---- */

/* Half of a large host's cores are left to the server. A few readers wait for the drive in turn. */
static size_t count_readers(void)
{
    return MAX(READERS_MIN, MIN((size_t) cores_usable_by(getpid()) / 2, READERS_MAX));
}

static enum status await_reader(struct page_scan *scan, struct board *board, struct process *reader,
                                enum status (*refresh)(struct page_scan *, struct error *),
                                struct error *err)
{
    while (process_reap(reader, deadline_in_ms(REFRESH_MS), NULL, NULL) == STATUS_TIMEOUT) {
        if (deadline_passed(scan->deadline_ns))
            return error_set(err, STATUS_TIMEOUT, "timed out while reading the files");
        TRY(refresh(scan, err));
        board->wal_end = scan->rules.wal_end;
        work_reached((scan->blocks + board->valid_blocks) * (int64_t) scan->rules.bytes);
    }
    return STATUS_OK;
}

enum status page_readers_run(struct arena *arena, struct page_scan *scan, int root,
                             struct relation_files files,
                             enum status (*refresh)(struct page_scan *, struct error *),
                             struct relation_files *ret_suspects, struct error *err)
{
    TRY(refresh(scan, err));
    size_t size = sizeof(struct board) + files.count * sizeof(struct file_progress);
    struct board *board =
        mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (board == MAP_FAILED)
        return error_system(err, "could not allocate shared memory");
    struct readers readers = {scan, root, files, board,
                              arena_array(arena, CHUNK_PAGES, scan->rules.bytes)};
    struct process processes[READERS_MAX] = {0};
    size_t count = count_readers();
    enum status status = STATUS_OK;

    board->wal_end = scan->rules.wal_end;
    for (size_t i = 0; i < count && status == STATUS_OK; i++)
        status = process_fork(run_reader, &readers, &processes[i], err);
    for (size_t i = 0; i < count && status == STATUS_OK; i++)
        status = await_reader(scan, board, &processes[i], refresh, err);
    for (size_t i = 0; i < count; i++)
        process_kill(&processes[i]);
    for (size_t i = 0; i < files.count; i++)
        if (board->files[i].measured && board->files[i].valid_blocks == board->files[i].blocks)
            scan->blocks += board->files[i].blocks;
        else
            LIST_ADD(arena, *ret_suspects, files.items[i].path, files.items[i].first_block);
    munmap(board, size);
    return status;
}
