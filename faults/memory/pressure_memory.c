/* SPDX-License-Identifier: MIT */
#include "faults/memory/pressure_memory.h"

#include <errno.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/base/clock.h"

enum { PAGE = 4096, LOCK_STEP = 64 * PAGE, TOUCH_STEP = 64 * PAGE };

enum status pressure_memory_open(struct pressure_memory *memory, enum pressure_kind kind,
                                 int64_t most_bytes, struct error *err)
{
    *memory = (struct pressure_memory){
        .kind = kind, .file = -1, .most = most_bytes / LOCK_STEP * LOCK_STEP};
    if (kind == PRESSURE_NOBODYS) {
        memory->file = (int) syscall(SYS_memfd_create, "ordeal-pressure", 1U /* MFD_CLOEXEC */);
        return memory->file >= 0 ? STATUS_OK
                                 : error_system(err, "could not create an in-memory file");
    }
    /* under strict overcommit, only what is writable counts */
    void *start = mmap(NULL, (size_t) memory->most, PROT_NONE,
                       MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (start == MAP_FAILED)
        return error_system(err, "could not reserve %lld bytes of address space",
                            (long long) most_bytes);
    /* a huge page would come and go as a whole */
    if (madvise(start, (size_t) memory->most, MADV_NOHUGEPAGE) != 0 && errno != EINVAL)
        return error_system(err, "could not disable huge pages");
    memory->start = start;
    return STATUS_OK;
}

/* Pages of zeros would not go to the disk: the kernel keeps a mark instead. */
static void fill(int64_t *page, int64_t offset)
{
    for (size_t i = 0; i < PAGE / sizeof *page; i += 64)
        page[i] = offset + (int64_t) i + 1;
}

/* One step up; false when there is no more to be had now. */
static bool grow(struct pressure_memory *memory)
{
    int64_t page[PAGE / sizeof(int64_t)] = {0};

    if (memory->kind != PRESSURE_NOBODYS && memory->size % LOCK_STEP == 0 &&
        mprotect(memory->start + memory->size, LOCK_STEP, PROT_READ | PROT_WRITE) != 0)
        return false;
    switch (memory->kind) {
    case PRESSURE_LOCKED:
        if (mlock(memory->start + memory->size, LOCK_STEP) != 0)
            return false;
        memory->size += LOCK_STEP;
        return true;
    case PRESSURE_SWAPPABLE:
        fill((int64_t *) (void *) (memory->start + memory->size), memory->size);
        memory->size += PAGE;
        return true;
    case PRESSURE_NOBODYS:
        fill(page, memory->size);
        if (pwrite(memory->file, page, PAGE, memory->size) != PAGE)
            return false;
        memory->size += PAGE;
        return true;
    }
    return false;
}

static void shrink(struct pressure_memory *memory, int64_t size)
{
    size_t length = (size_t) (memory->size - size);

    if (memory->kind == PRESSURE_NOBODYS) {
        if (ftruncate(memory->file, size) == 0)
            memory->size = size;
        return;
    }
    if (memory->kind == PRESSURE_LOCKED && munlock(memory->start + size, length) != 0)
        return;
    if (madvise(memory->start + size, length, MADV_DONTNEED) == 0)
        memory->size = size;
}

void pressure_memory_resize(struct pressure_memory *memory, int64_t size_bytes, int64_t until_ns)
{
    int64_t step = memory->kind == PRESSURE_LOCKED ? LOCK_STEP : PAGE;
    int64_t size = size_bytes < 0              ? 0
                   : size_bytes > memory->most ? memory->most
                                               : size_bytes / step * step;

    if (size < memory->size)
        shrink(memory, size);
    while (memory->size < size && !deadline_passed(until_ns))
        if (!grow(memory))
            return;
}

/*
 * The kernel is told first what is needed, so that it reads all of it from the disk at the same
 * time and not page by page.
 */
static void touch_piece(struct pressure_memory *memory, int64_t bytes, int64_t until_ns)
{
    char *piece = memory->start + memory->next;

    if (madvise(piece, (size_t) bytes, MADV_WILLNEED) != 0)
        bytes = PAGE;
    for (int64_t done = 0; done < bytes && !deadline_passed(until_ns); done += PAGE) {
        (void) *(volatile char *) (piece + done);
        memory->next += PAGE;
        memory->touched += PAGE;
    }
}

void pressure_memory_touch(struct pressure_memory *memory, int64_t bytes, int64_t until_ns)
{
    int64_t end = memory->touched + bytes / PAGE * PAGE;

    while (memory->touched < end && memory->size > 0 && !deadline_passed(until_ns)) {
        int64_t left = end - memory->touched;

        if (memory->next >= memory->size)
            memory->next = 0;
        if (left > memory->size - memory->next)
            left = memory->size - memory->next;
        touch_piece(memory, MIN(left, TOUCH_STEP), until_ns);
    }
}
