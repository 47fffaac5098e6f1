/* SPDX-License-Identifier: MIT */
#include "orchestrator/deploy/certificates.h"

#include <errno.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/path.h"
#include "lib/rpc/pki_ignore.h"

static const char *directory_of(struct arena *arena, const struct topology *topology)
{
    return dirname(arena_strdup(arena, topology->control.ca));
}

static struct tls_files files_named(struct arena *arena, const struct topology *topology,
                                    const char *name)
{
    const char *directory = directory_of(arena, topology);

    return (struct tls_files){.ca = topology->control.ca,
                              .certificate = arena_printf(arena, "%s/%s.crt", directory, name),
                              .key = arena_printf(arena, "%s/%s.key", directory, name)};
}

struct tls_files certificates_of_node(struct arena *arena, const struct topology *topology,
                                      const struct topology_node *node)
{
    return files_named(arena, topology, node->name);
}

static const char *orchestrator_name(struct arena *arena, const struct topology *topology)
{
    const char *file = path_base(topology->control.certificate), *dot = strrchr(file, '.');

    return dot != NULL ? arena_strndup(arena, file, (size_t) (dot - file)) : file;
}

static bool expires_soon(const char *path)
{
    int64_t days;

    return pki_days_left(path, &days, NULL) == STATUS_OK && days < PKI_RENEW_DAYS;
}

static bool is_usable(const struct tls_files *files)
{
    return pki_matches(files) && !expires_soon(files->certificate);
}

/* Certificates can be issued only into a directory that is laid out as `ordeal pki` does it. */
static enum status check_issuable(struct arena *arena, const struct topology *topology,
                                  const struct certificate_plan *plan, struct error *err)
{
    const char *name = orchestrator_name(arena, topology);
    struct tls_files ca = files_named(arena, topology, "ca"),
                     own = files_named(arena, topology, name);

    if (strcmp(ca.certificate, topology->control.ca) != 0 ||
        strcmp(own.certificate, topology->control.certificate) != 0 ||
        strcmp(own.key, topology->control.key) != 0 || topology_node(topology, name) != NULL) {
        error_set(err, STATUS_INVALID, "%s: control does not name the files of a PKI directory",
                  topology->file);
        error_hint(err, "Use DIR/ca.crt, DIR/NAME.crt and DIR/NAME.key, where NAME is not the name "
                        "of a node.");
        return STATUS_INVALID;
    }
    if (plan->new_ca || pki_matches(&ca))
        return STATUS_OK;
    error_set(err, STATUS_NOT_FOUND,
              "certificates must be issued, but %s is missing, unreadable "
              "or not the key of %s",
              ca.key, ca.certificate);
    error_hint(err, "Deploy from the host that has the CA's key, or remove %s to create a new CA.",
               directory_of(arena, topology));
    return STATUS_NOT_FOUND;
}

enum status certificates_plan(struct arena *arena, const struct topology *topology, bool renew,
                              struct certificate_plan *ret_plan, struct buffer *text,
                              struct error *err)
{
    const struct tls_files own = {topology->control.ca, topology->control.certificate,
                                  topology->control.key};
    const char *directory = directory_of(arena, topology);
    bool has_ca = access(own.ca, F_OK) == 0 || errno != ENOENT;
    struct certificate_plan plan = {.new_ca = !has_ca || expires_soon(own.ca),
                                    .new_nodes =
                                        arena_array(arena, topology->node_count, sizeof(bool))};

    plan.new_orchestrator = renew || plan.new_ca || !is_usable(&own);
    size_t count = plan.new_orchestrator;
    for (size_t i = 0; i < topology->node_count; i++) {
        struct tls_files files = certificates_of_node(arena, topology, &topology->nodes[i]);

        plan.new_nodes[i] = renew || plan.new_ca || !is_usable(&files);
        count += plan.new_nodes[i];
    }
    if (count > 0 && check_issuable(arena, topology, &plan, err) != STATUS_OK)
        return err->code;
    if (plan.new_ca)
        buffer_printf(text, "%s in %s\n", has_ca ? "replace the expiring CA" : "create a CA",
                      directory);
    if (count > 0)
        buffer_printf(text, "issue %zu certificate%s in %s\n", count, count == 1 ? "" : "s",
                      directory);
    *ret_plan = plan;
    return STATUS_OK;
}

/* The old files stay as ca.crt.old and ca.key.old. */
static enum status create_ca(struct arena *arena, const struct topology *topology,
                             struct error *err)
{
    struct tls_files ca = files_named(arena, topology, "ca");
    const char *const paths[] = {ca.certificate, ca.key};

    for (size_t i = 0; i < 2; i++)
        if (rename(paths[i], arena_printf(arena, "%s.old", paths[i])) != 0 && errno != ENOENT)
            return error_system(err, "could not rename %s", paths[i]);
    return pki_init(directory_of(arena, topology), PKI_CA_DAYS, err);
}

enum status certificates_issue(struct arena *arena, const struct topology *topology,
                               const struct certificate_plan *plan, struct error *err)
{
    const char *directory = directory_of(arena, topology);
    enum status status = plan->new_ca ? create_ca(arena, topology, err) : STATUS_OK;

    if (status == STATUS_OK && access(directory, W_OK) == 0) /* that of an earlier release too */
        status = pki_ignore_keys(directory, err);
    if (status == STATUS_OK && plan->new_orchestrator)
        status = pki_issue(directory, orchestrator_name(arena, topology), TLS_ORCHESTRATOR,
                           PKI_CERTIFICATE_DAYS, err);
    for (size_t i = 0; status == STATUS_OK && i < topology->node_count; i++)
        if (plan->new_nodes[i])
            status =
                pki_issue(directory, topology->nodes[i].name, TLS_AGENT, PKI_CERTIFICATE_DAYS, err);
    return status;
}

void certificates_warn(struct arena *arena, const struct topology *topology)
{
    const char *first = NULL;
    int64_t least = PKI_RENEW_DAYS, days;

    for (size_t i = 0; i < topology->node_count + 2; i++) {
        const char *path =
            i == 0   ? topology->control.ca
            : i == 1 ? topology->control.certificate
                     : certificates_of_node(arena, topology, &topology->nodes[i - 2]).certificate;

        if (pki_days_left(path, &days, NULL) == STATUS_OK && days < least) {
            least = days;
            first = path;
        }
    }
    if (first != NULL)
        fprintf(stderr, "ordeal: warning: certificate %s %s; `ordeal deploy` renews it\n", first,
                least < 0 ? "has expired"
                          : arena_printf(arena, "expires within %" PRId64 " day%s", least + 1,
                                         least == 0 ? "" : "s"));
}
