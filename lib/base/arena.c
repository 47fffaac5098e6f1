/* SPDX-License-Identifier: MIT */
#include "lib/base/arena.h"

#include <errno.h>
#include <search.h>
#include <stdckdint.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/uio.h>
#include <unistd.h>

enum { ALIGNMENT = 16 };

/* A block for each allocation, so that AddressSanitizer sees its end. */
#if defined(__SANITIZE_ADDRESS__) || defined(ORDEAL_EXACT_ARENA)
enum { BLOCK_SIZE = 0, GRANULE = 1 };
#else
enum { BLOCK_SIZE = 16 * 1024, GRANULE = ALIGNMENT };
#endif

struct block {
    struct block *next;
    size_t used, size;
    alignas(ALIGNMENT) unsigned char data[];
};

struct adopted {
    struct adopted *next;
    void *object;
    void (*release)(void *object);
};

/* An array that arena_append() made. */
struct growing {
    uintptr_t address;
    size_t count, capacity;
};

struct arena {
    struct block *blocks;
    void *growing; /* a tree of tsearch() */
    struct adopted *adopted;
};

/* Allocates nothing. */
[[noreturn]] static void out_of_memory(void)
{
    static char text[] = ": out of memory\n";
    const struct iovec parts[] = {
        {program_invocation_short_name, strlen(program_invocation_short_name)},
        {text, sizeof text - 1}};

    while (writev(STDERR_FILENO, parts, 2) < 0 && errno == EINTR)
        continue;
    abort();
}

static void *checked(void *memory)
{
    if (memory == NULL)
        out_of_memory();
    return memory;
}

struct arena *arena_new(void)
{
    return checked(calloc(1, sizeof(struct arena)));
}

static void keep(void *)
{
}

void arena_free(struct arena *arena)
{
    if (arena == NULL)
        return;
    for (struct adopted *adopted = arena->adopted; adopted != NULL; adopted = adopted->next)
        adopted->release(adopted->object);
    tdestroy(arena->growing, keep);
    for (struct block *block = arena->blocks; block != NULL;) {
        struct block *next = block->next;
        free(block);
        block = next;
    }
    free(arena);
}

void *arena_alloc(struct arena *arena, size_t size)
{
    if (size > SIZE_MAX / 2)
        out_of_memory();
    size = (size + GRANULE - 1) / GRANULE * GRANULE;
    struct block *block = arena->blocks;
    if (block == NULL || block->size - block->used < size) {
        size_t capacity = MAX(size, BLOCK_SIZE);
        block = checked(calloc(1, sizeof *block + capacity));
        block->size = capacity;
        block->next = arena->blocks;
        arena->blocks = block;
    }
    void *memory = block->data + block->used;
    block->used += size;
    return memory;
}

void *arena_array(struct arena *arena, size_t count, size_t size)
{
    size_t total;

    if (ckd_mul(&total, count, size))
        out_of_memory();
    return arena_alloc(arena, total);
}

char *arena_strndup(struct arena *arena, const char *text, size_t length)
{
    char *copy = arena_alloc(arena, length + 1);

    memcpy(copy, text, length);
    return copy;
}

char *arena_strdup(struct arena *arena, const char *text)
{
    return arena_strndup(arena, text, strlen(text));
}

char *arena_printf(struct arena *arena, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    int length = vsnprintf(NULL, 0, format, args);
    va_end(args);
    if (length < 0)
        abort();
    char *text = arena_alloc(arena, (size_t) length + 1);
    va_start(args, format);
    vsnprintf(text, (size_t) length + 1, format, args);
    va_end(args);
    return text;
}

char *arena_hex(struct arena *arena, const unsigned char *bytes, size_t count)
{
    char *text = arena_alloc(arena, 2 * count + 1);

    for (size_t i = 0; i < count; i++)
        snprintf(text + 2 * i, sizeof "ff", "%02x", bytes[i]);
    return text;
}

static void *copy_with_room(struct arena *arena, const void *items, size_t count, size_t capacity,
                            size_t size)
{
    void *memory = arena_array(arena, capacity, size);

    if (count > 0)
        memcpy(memory, items, count * size);
    return memory;
}

void *arena_copy(struct arena *arena, const void *items, size_t count, size_t size)
{
    return copy_with_room(arena, items, count, count + 1, size);
}

static int by_address(const void *left, const void *right)
{
    uintptr_t one = ((const struct growing *) left)->address,
              other = ((const struct growing *) right)->address;

    return (one > other) - (one < other);
}

void *arena_append(struct arena *arena, const void *items, size_t count, size_t size,
                   const void *item)
{
    struct growing **found =
        tfind(&(struct growing){.address = (uintptr_t) items}, &arena->growing, by_address);
    struct growing *array = found != NULL ? *found : NULL;

    if (array == NULL || array->count != count || count + 1 == array->capacity) {
        array = arena_alloc(arena, sizeof *array);
        array->capacity = 2 * count + 2;
        array->address = (uintptr_t) copy_with_room(arena, items, count, array->capacity, size);
        checked(tsearch(array, &arena->growing, by_address));
    }
    if (item != NULL)
        memcpy((char *) array->address + count * size, item, size);
    array->count = count + 1;
    return (void *) array->address;
}

void arena_adopt(struct arena *arena, void *object, void (*release)(void *object))
{
    struct adopted *adopted = arena_alloc(arena, sizeof *adopted);

    *adopted = (struct adopted){.next = arena->adopted, .object = object, .release = release};
    arena->adopted = adopted;
}
