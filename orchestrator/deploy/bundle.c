/* SPDX-License-Identifier: MIT */
#include "orchestrator/deploy/bundle.h"

#include <dirent.h>
#include <elf.h>
#include <fcntl.h>
#include <limits.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/os/own_process.h"
#include "lib/os/process.h"
#include "orchestrator/deploy/site.h"

enum { LDD_MS = 30000, OLDEST_GLIBC_MINOR = 34 };

#define LIBRARIES SITE_PROGRAMS "/lib"
#define NFT_WRAPPER SITE_PROGRAMS "/tools/nft"
#define OTHER_AGENT_HINT                                                                           \
    "Build Ordeal on a host or in a container with the nodes' distribution and architecture, and " \
    "run `ordeal deploy --save-agent DIR` there. Copy DIR to this host, and deploy with `--agent " \
    "DIR`."

/* Parts of glibc work only with the loader that they were built with, so a node uses its own. */
static bool is_glibc(const char *name)
{
    static const char *const prefixes[] = {"libc.so",      "libm.so",    "libdl.so",
                                           "librt.so",     "libutil.so", "libpthread.so",
                                           "libresolv.so", "libanl.so",  "ld-linux"};

    for (size_t i = 0; i < countof(prefixes); i++)
        if (strncmp(path_base(name), prefixes[i], strlen(prefixes[i])) == 0)
            return true;
    return false;
}

static enum status add_library(struct arena *arena, struct payloads *files, const char *name,
                               const char *source, struct error *err)
{
    const char *path = arena_printf(arena, LIBRARIES "/%s", name);

    if (is_glibc(name) || payloads_find(files, path) != NULL)
        return STATUS_OK;
    return payloads_add_file(arena, files, path, "755", source, err);
}

/* A line of ldd: "NAME => PATH (ADDRESS)" or "NAME => not found". Others name no library. */
static enum status add_listed(struct arena *arena, struct payloads *files, char *line,
                              struct error *err)
{
    char *name = line + strspn(line, "\t "), *arrow = strstr(line, " => ");

    if (arrow == NULL)
        return STATUS_OK;
    *arrow = '\0';
    char *source = arrow + strlen(" => "), *address = strrchr(source, '(');
    if (address == NULL)
        return error_set(err, STATUS_NOT_FOUND, "%s is not installed on this host", name);
    address[-1] = '\0';
    return add_library(arena, files, name, source, err);
}

static enum status add_libraries_of(struct arena *arena, struct payloads *files,
                                    const char *program, struct error *err)
{
    const char *const argv[] = {"ldd", path_resolved(arena, program), NULL};
    const char *const env[] = {"LC_ALL=C", "LD_PRELOAD=", NULL};
    OWNED_RESULT struct process_result result = {0};
    enum status status = process_run(
        &(struct process_spec){.argv = argv, .env = env, .timeout_ms = LDD_MS}, &result, err);
    char *rest = arena_strdup(arena, buffer_text(&result.output));

    while (status == STATUS_OK && rest != NULL)
        status = add_listed(arena, files, strsep(&rest, "\n"), err);
    return status == STATUS_OK ? status : error_context(err, "libraries of %s", program);
}

static int is_visible(const struct dirent *entry)
{
    return entry->d_name[0] != '.';
}

static enum status add_directory(struct arena *arena, struct payloads *files, const char *directory,
                                 struct error *err)
{
    OWNED_MEMORY struct dirent **entries = NULL;
    int count = scandir(directory, &entries, is_visible, alphasort);
    enum status status = count < 0 ? error_system(err, "could not read %s", directory) : STATUS_OK;

    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;

        if (status == STATUS_OK)
            status =
                add_library(arena, files, name, arena_printf(arena, "%s/%s", directory, name), err);
        free(entries[i]);
    }
    return status;
}

/* Network faults need nft, which many hosts lack. The agent prefers the node's own. */
static enum status add_own_nft(struct arena *arena, struct payloads *files, struct error *err)
{
    const char *program = access("/usr/sbin/nft", R_OK) == 0 ? "/usr/sbin/nft" : "/sbin/nft";

    if (access(program, R_OK) != 0)
        return STATUS_OK;
    enum status status = add_library(arena, files, "nft", program, err);
    return status == STATUS_OK ? add_libraries_of(arena, files, program, err) : status;
}

static void add_nft_wrapper(struct arena *arena, struct payloads *files)
{
    static const char script[] =
        "#!/bin/sh\nLD_LIBRARY_PATH=" LIBRARIES " exec " LIBRARIES "/nft \"$@\"\n";

    if (payloads_find(files, LIBRARIES "/nft") != NULL)
        payloads_add(arena, files, NFT_WRAPPER, "755", script, strlen(script));
}

static enum status add_programs(struct arena *arena, const struct topology *topology,
                                const char *directory, struct payloads *files, struct error *err)
{
    bool all = topology == NULL;
    const char *const names[] = {"ordeald",
                                 "ordeal-guardian",
                                 "ordeal-queue",
                                 all || topology->ha.api.port != 0 ? "ordeal-http" : NULL,
                                 all || topology->archive.tool != NULL ? "ordeal-s3" : NULL,
                                 all || topology_has_power(topology) ? "ordeal-redfish" : NULL};
    const char *libraries = arena_printf(arena, "%s/lib", directory);
    /* the directory lib of a build tree holds objects */
    bool own = access(arena_printf(arena, "%s/libpq.so.5", libraries), F_OK) != 0;
    enum status status = STATUS_OK;

    for (size_t i = 0; status == STATUS_OK && i < countof(names); i++) {
        if (names[i] == NULL)
            continue;
        const char *source = arena_printf(arena, "%s/%s", directory, names[i]);
        status = payloads_add_file(arena, files, arena_printf(arena, SITE_PROGRAMS "/%s", names[i]),
                                   "755", source, err);
        if (status == STATUS_OK && own)
            status = add_libraries_of(arena, files, source, err);
    }
    if (status != STATUS_OK)
        return status;
    return own ? add_own_nft(arena, files, err) : add_directory(arena, files, libraries, err);
}

/* Versions that a file needs are names in its string table, such as "GLIBC_2.34". */
static void note_glibc(struct bundle *bundle, const struct payload *file)
{
    static const char mark[] = "\0GLIBC_2.";
    const char *at = file->data, *end = file->data + file->size;

    while ((at = memmem(at, (size_t) (end - at), mark, sizeof mark - 1)) != NULL) {
        at += sizeof mark - 1;
        int minor = (int) strtol(at, NULL, 10);
        if (minor > bundle->glibc_minor) {
            bundle->glibc_minor = minor;
            bundle->glibc_needed_by = path_base(file->path);
        }
    }
}

static const char *machine_of(const struct payload *program)
{
    Elf64_Ehdr header;

    if (program->size < sizeof header || memcmp(program->data, ELFMAG, SELFMAG) != 0)
        return NULL;
    memcpy(&header, program->data, sizeof header);
    return header.e_machine == EM_X86_64    ? "x86_64"
           : header.e_machine == EM_AARCH64 ? "aarch64"
                                            : NULL;
}

enum status bundle_collect(struct arena *arena, const struct topology *topology,
                           const char *directory, struct bundle *ret_bundle, struct error *err)
{
    struct bundle bundle = {0};
    char own[PATH_MAX];

    TRY(own_program_beside(own, sizeof own, ".", err));
    directory = path_resolved(arena, directory != NULL ? directory : own);
    enum status status = add_programs(arena, topology, directory, &bundle.files, err);
    if (status != STATUS_OK) {
        error_hint(err, "Install the agent on this host too, or name its directory with --agent.");
        return status;
    }
    bundle.machine = machine_of(&bundle.files.items[0]);
    if (bundle.machine == NULL)
        return error_set(err, STATUS_INVALID, "%s/ordeald is not a program for x86-64 or arm64",
                         directory);
    for (size_t i = 0; i < bundle.files.count; i++)
        note_glibc(&bundle, &bundle.files.items[i]);
    add_nft_wrapper(arena, &bundle.files);
    *ret_bundle = bundle;
    return STATUS_OK;
}

static enum status make_directory(const char *path, struct error *err)
{
    return mkdir(path, 0755) == 0 ? STATUS_OK : error_system(err, "could not create %s", path);
}

static enum status write_program(const char *path, const struct payload *file, struct error *err)
{
    OWNED_FD int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0755);

    if (fd < 0 || !file_write_all(fd, file->data, file->size))
        return error_system(err, "could not write %s", path);
    return STATUS_OK;
}

enum status bundle_save(struct arena *arena, const struct bundle *bundle, const char *directory,
                        struct error *err)
{
    enum status status = make_directory(directory, err);

    if (status == STATUS_OK)
        status = make_directory(arena_printf(arena, "%s/lib", directory), err);
    for (size_t i = 0; status == STATUS_OK && i < bundle->files.count; i++) {
        const struct payload *file = &bundle->files.items[i];

        if (strcmp(file->path, NFT_WRAPPER) != 0) /* bundle_collect() generates it */
            status = write_program(
                arena_printf(arena, "%s%s", directory, file->path + strlen(SITE_PROGRAMS)), file,
                err);
    }
    return status;
}

enum status bundle_check_host(const struct bundle *bundle, const char *machine, const char *libc,
                              struct error *err)
{
    static const char prefix[] = "glibc 2.";

    if (strcmp(machine, bundle->machine) != 0) {
        error_set(err, STATUS_UNSUPPORTED, "the host's architecture is %s, but the agent is for %s",
                  machine, bundle->machine);
        error_hint(err, OTHER_AGENT_HINT);
        return STATUS_UNSUPPORTED;
    }
    long minor =
        strncmp(libc, prefix, strlen(prefix)) == 0 ? strtol(libc + strlen(prefix), NULL, 10) : -1;
    if (minor >= bundle->glibc_minor)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "the host's C library is %s, but %s needs glibc 2.%d",
              *libc != '\0' ? libc : "not glibc", bundle->glibc_needed_by, bundle->glibc_minor);
    if (minor >= OLDEST_GLIBC_MINOR)
        error_hint(err, OTHER_AGENT_HINT);
    else
        error_hint(err,
                   "Every build of the agent needs glibc 2.%d and OpenSSL 3.0, which RHEL 8, for "
                   "example, lacks. Test this cluster from another host with --url.",
                   OLDEST_GLIBC_MINOR);
    return STATUS_UNSUPPORTED;
}
