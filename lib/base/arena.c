/* SPDX-License-Identifier: MIT */
#include "lib/base/arena.h"

#include <errno.h>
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
    _Alignas(ALIGNMENT) unsigned char data[];
};

struct adopted {
    struct adopted *next;
    void *object;
    void (*release)(void *object);
};

struct arena {
    struct block *blocks;
    struct adopted *adopted;
};

/* Allocates nothing. */
static _Noreturn void out_of_memory(void)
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

void arena_free(struct arena *arena)
{
    if (arena == NULL)
        return;
    for (struct adopted *adopted = arena->adopted; adopted != NULL; adopted = adopted->next)
        adopted->release(adopted->object);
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

    if (__builtin_mul_overflow(count, size, &total))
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

void *arena_grow(struct arena *arena, const void *old, size_t old_count, size_t new_count,
                 size_t size)
{
    void *memory = arena_array(arena, new_count, size);

    if (old_count > 0)
        memcpy(memory, old, old_count * size);
    return memory;
}

void arena_adopt(struct arena *arena, void *object, void (*release)(void *object))
{
    struct adopted *adopted = arena_alloc(arena, sizeof *adopted);

    *adopted = (struct adopted){.next = arena->adopted, .object = object, .release = release};
    arena->adopted = adopted;
}
