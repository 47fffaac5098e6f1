/* SPDX-License-Identifier: MIT */
#include "agents/fingerprint/fingerprint.h"

#include <errno.h>
#include <fcntl.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agents/core/guardian_client.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"

enum { LINES_MAX = 256 * 1024, TEXT_SIZE = 4096, PROGRAM_MS = 5000, FINGERPRINT_MS = 120000 };

/* --- what the sections share ----------------------------------------------------------------- */

void fingerprint_add(json_t *section, const char *key, json_t *item)
{
    OWNED_BUFFER struct buffer other = BUFFER(LINES_MAX);

    buffer_puts(&other, key);
    for (int i = 2; json_object_get(section, buffer_text(&other)) != NULL; i++) {
        buffer_reset(&other);
        buffer_printf(&other, "%s #%d", key, i);
    }
    json_object_set_new(section, buffer_text(&other), item);
}

json_t *fingerprint_of(json_t *fingerprint, const char *section)
{
    if (json_object_get(fingerprint, section) == NULL)
        json_object_set_new(fingerprint, section, json_object());
    return json_object_get(fingerprint, section);
}

const char *fingerprint_text(struct arena *arena, const char *path)
{
    OWNED_FD int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    char text[TEXT_SIZE];
    ssize_t length = fd < 0 ? -1 : read(fd, text, sizeof text - 1);

    if (length < 0)
        return NULL;
    while (length > 0 && text[length - 1] == '\n')
        length--;
    return arena_strndup(arena, text, (size_t) length);
}

enum status fingerprint_ask(struct arena *arena, const char *const *argv, const char **ret_output,
                            struct error *err)
{
    OWNED_RESULT struct process_result result = {0};
    enum status status =
        process_run(&(struct process_spec){.argv = argv, .timeout_ms = PROGRAM_MS}, &result, err);

    if (status == STATUS_TIMEOUT || result.output.overflow)
        return status;
    *ret_output = status == STATUS_OK ? arena_strdup(arena, buffer_text(&result.output)) : "";
    return STATUS_OK;
}

/* --- sections of the agent's own ------------------------------------------------------------- */

static enum status section_boot_id(const struct method_call *, json_t *fingerprint,
                                   struct error *err)
{
    char boot_id[BOOT_ID_SIZE];

    TRY(clock_boot_id(boot_id, err));
    json_object_set_new(fingerprint, "boot_id", json_string(boot_id));
    return STATUS_OK;
}

static enum status section_open_records(const struct method_call *call, json_t *fingerprint,
                                        struct error *err)
{
    OWNED_GUARDIAN struct guardian_connection guardian = {.fd = -1};
    OWNED_BUFFER struct buffer lines = BUFFER(LINES_MAX);
    json_t *records = fingerprint_of(fingerprint, "open_records");
    struct guardian_record record;

    TRY(guardian_connect(call->state_folder, call->deadline_ns, &guardian, err));
    TRY(guardian_ask(&guardian, "list", NULL, call->deadline_ns, &lines, err));
    char *rest = lines.data;
    for (char *line; (line = strsep(&rest, "\n")) != NULL;)
        if (guardian_record_parse(line, &record))
            fingerprint_add(records, record.uid, json_pack("{s:s}", "fault", record.fault));
    return STATUS_OK;
}

static const struct {
    const char *name;
    fingerprint_section *read;
    bool needs_root; /* to change it, so an ordinary user's agent has left nothing there */
} sections[] = {
    {"boot id", section_boot_id, false},
    {"processes", fingerprint_processes, false},
    {"mounts and loop devices", fingerprint_mounts, true},
    {"volumes", fingerprint_volumes, false},
    {"swap areas", fingerprint_swaps, true},
    {"nft", fingerprint_nft, true},
    {"iptables", fingerprint_iptables, true},
    {"tc", fingerprint_tc, true},
    {"cgroups", fingerprint_cgroups, true},
    {"sysctls", fingerprint_sysctls, true},
    {"files", fingerprint_files, false},
    {"open records", section_open_records, false},
    {"PostgreSQL", fingerprint_postgres, false},
    {"HA manager", fingerprint_manager, false},
};

/* A reply must have these, even if their sections were not read. */
static const char *const required_keys[] = {"mounts", "loops",         "swaps",     "cgroups",
                                            "frozen", "cgroup_limits", "cgroup_io", "sysctls"};

/* --- the one from before, kept ---------------------------------------------------------------- */

/* Until an audit was clean: the orchestrator that wants to compare with it may be another one. */
static const char *kept_path(struct arena *arena, const struct method_call *call)
{
    return arena_printf(arena, "%s/before.json", call->state_folder);
}

void fingerprint_tidy(const char *state_folder)
{
    OWNED_ARENA struct arena *arena = arena_new();

    unlink(arena_printf(arena, "%s/before.json.tmp", state_folder));
    /* earlier releases left it for all to read, with secrets in it */
    (void) chmod(arena_printf(arena, "%s/before.json", state_folder), 0600);
}

/* `kept` stays zeroed when there is no such file. */
static enum status read_kept(struct arena *arena, const char *path, struct kept_fingerprint *kept,
                             struct error *err)
{
    OWNED_JSON json_t *json = NULL;
    struct error why = {0};

    if (access(path, F_OK) != 0)
        return STATUS_OK;
    if (json_read_file(path, &json, &why) == STATUS_OK &&
        schema_load(arena, kept_fingerprint_schema(), json, "the saved state", false, kept, &why) ==
            STATUS_OK)
        return STATUS_OK;
    error_set(err, why.code, "%s: %s", path, why.message);
    return error_hint(err, "Remove that file to accept the node's current state."), why.code;
}

/* One of another run stays: what that run left must not become what a later one compares with. */
static enum status keep(const struct method_call *call, json_t *fingerprint, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = kept_path(arena, call), *run = call->session->run;
    struct kept_fingerprint kept = {0};

    TRY(read_kept(arena, path, &kept, err));
    if (kept.run != NULL && strcmp(kept.run, run) != 0) {
        json_object_set_new(fingerprint, "unaudited", json_string(kept.run));
        return STATUS_OK;
    }
    OWNED_JSON json_t *ours = json_pack("{s:s, s:O}", "run", run, "fingerprint", fingerprint);
    mode_t mask = umask(0077); /* this is a job, in a process of its own */
    enum status status = json_write_file(path, ours, err);
    umask(mask);
    return status;
}

static enum status forget(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct node_forget_request *request = call->request;
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = kept_path(arena, call);
    struct kept_fingerprint kept = {0};

    TRY(read_kept(arena, path, &kept, err));
    bool meant = kept.run != NULL && (request->of == NULL || strcmp(kept.run, request->of) == 0);
    if (meant && unlink(path) != 0 && errno != ENOENT)
        return error_system(err, "could not remove %s", path);
    *ret_result = json_pack("{s:b}", "forgotten", meant);
    return STATUS_OK;
}

static enum status take(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct node_fingerprint_request *request = call->request;
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *result = json_object();
    struct kept_fingerprint kept = {0};

    for (size_t i = 0; i < countof(sections); i++)
        if ((geteuid() == 0 || !sections[i].needs_root) &&
            sections[i].read(call, result, err) != STATUS_OK)
            return error_context(err, "fingerprint: %s", sections[i].name);
    for (size_t i = 0; i < countof(required_keys); i++)
        fingerprint_of(result, required_keys[i]);
    if (request->keep)
        TRY(keep(call, result, err));
    if (request->kept) {
        TRY(read_kept(arena, kept_path(arena, call), &kept, err));
        json_object_set_new(result, "kept",
                            kept.run == NULL
                                ? json_null()
                                : json_pack("{s:s, s:o}", "run", kept.run, "fingerprint",
                                            values_json(kept.fingerprint)));
    }
    *ret_result = json_incref(result);
    return STATUS_OK;
}

const struct method fingerprint_methods[] = {
    {.name = "node.fingerprint", .timeout_ms = FINGERPRINT_MS, .call = take},
    {.name = "node.forget", .timeout_ms = FINGERPRINT_MS, .call = forget},
    {0},
};
