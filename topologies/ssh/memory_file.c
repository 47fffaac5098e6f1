/* SPDX-License-Identifier: MIT */
#include "topologies/ssh/memory_file.h"

#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/file.h"
#include "lib/base/path.h"

static void release(void *file)
{
    close(((struct memory_file *) file)->fd);
}

enum status memory_file_new(struct arena *arena, const char *text,
                            const struct memory_file **ret_file, struct error *err)
{
    struct memory_file *file = arena_alloc(arena, sizeof *file);

    file->fd = memfd_create("ordeal-ssh", MFD_CLOEXEC);
    if (file->fd < 0)
        return error_system(err, "could not create a file in memory");
    arena_adopt(arena, file, release);
    if (fchmod(file->fd, S_IRUSR | S_IWUSR) != 0 || !file_write_all(file->fd, text, strlen(text)))
        return error_system(err, "could not write a file in memory");
    /* Not getpid(): /proc may belong to another PID namespace. */
    file->path = arena_printf(arena, "%s/fd/%d", path_resolved(arena, "/proc/self"), file->fd);
    *ret_file = file;
    return STATUS_OK;
}
