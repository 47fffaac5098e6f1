/* SPDX-License-Identifier: MIT */
/* What a certificate says of one scenario of its profile. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_ENTRY_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_ENTRY_H

#include <stdint.h>

#include "orchestrator/certificate/documents.h"
#include "orchestrator/certificate/parts.h"

enum entry_state {
    ENTRY_NOT_RUN,
    ENTRY_LEFT_OUT,   /* by --without, or for lack of --risk-all-data */
    ENTRY_UNFINISHED, /* interrupted, refused or not recovered, without a failure: it is repeated */
    /* The others are final, except for --retry and an upgrade. */
    ENTRY_UNSUPPORTED,
    ENTRY_INCONCLUSIVE,
    ENTRY_PASSED,
    ENTRY_FAILED,
};

struct entry_member {
    const char *node;
    bool was_primary;
    enum turn_outcome outcome; /* of the check members; 0: it says nothing of this one */
    const char *text;
};

/* How bad a failure is, the worst last. */
enum entry_harm { HARM_OTHER, HARM_OUTAGE, HARM_MEMBER, HARM_DATA, HARM_COMMITS };

struct entry {
    const char *name, *title;
    bool optional;
    uint64_t aims, tested; /* conditions, as in parts.h */
    uint64_t passed;       /* those of `tested` whose own checks passed, although the run failed */
    unsigned promise_aims; /* of promises_aimed_at() */
    struct promise_figure promises[PROMISE_KINDS];
    const char *broken; /* as promises_broken_by() */
    const char *limit_reason;
    struct texts warnings;
    enum entry_state state;
    enum entry_harm harm;
    const char *reason;
    const char *note;               /* what qualifies its parts and checks, or NULL */
    const char *directory, *sha256; /* of a final run, within the certificate's directory */
    int64_t lost;                   /* commits */
    const char *archiver;           /* with its version, or NULL */
    json_t *measured, *limitations; /* NULL without a run */
    json_t *recorded;               /* the scenario, as its run recorded it */
    struct archiver_figures archiver_rate;
    bool old_page_check; /* by a base backup, which accepts most garbage */
    struct {
        size_t count;
        const struct entry_member *items;
    } members;
};

struct entry entry_of_scenario(const struct scenario *scenario);
/* Copies what it needs of the result into the arena. */
void entry_take(struct arena *arena, struct entry *entry, const struct result *result);
bool entry_is_final(const struct entry *entry);
/* It passed or failed. */
bool entry_has_decided(const struct entry *entry);
/* It failed, or broke a promise. Such a run is never repeated. */
bool entry_has_failure(const struct entry *entry);
enum test_verdict entry_verdict(const struct entry *entry);
/* An item of `scenarios` in certificate.json; the caller owns it. */
json_t *entry_json(const struct entry *entry);

#endif
