/* SPDX-License-Identifier: MIT */
/*
 * Rounds on two servers, A and B, compared measure by measure;
 * docs/tuning.md.
 *
 *     comparison.rounds[i] = ...                            two runs each
 *     comparison_judge(arena, &comparison, 1);
 *     comparison_text(&comparison, &text);
 *     return comparison_exit_code(&comparison);
 */
#ifndef ORDEAL_ORCHESTRATOR_COMPARISON_H
#define ORDEAL_ORCHESTRATOR_COMPARISON_H

#include "lib/base/buffer.h"
#include "lib/data/list.h"
#include "orchestrator/compare/paired.h"
#include "orchestrator/profile/part.h"

enum { SERVER_A, SERVER_B, SERVERS };

/*
 * An interval whose end is more than so many times its begin (some 12 % to each side) might hide a
 * difference that matters, and so does one that reaches beyond so many times to either side of 1:
 * that is no finding, and no pass.
 */
constexpr double COMPARISON_BLUNT = 1.25;

struct comparison_round {
    int first;               /* SERVER_A or SERVER_B */
    bool warm_up;            /* never counts */
    struct part of[SERVERS]; /* folder NULL: it was not begun */
    struct measures measures[SERVERS];
};

struct comparison_line {
    struct measure measure; /* without its value */
    struct paired paired;
};

struct comparison {
    const char *folder;
    const char *servers[SERVERS]; /* names of their topologies */
    const char *scenarios[SERVERS];
    const char *settings; /* that B's runs were done with; NULL: none */
    int64_t seed;
    const char *const *wanted; /* names of measures, NULL-terminated; NULL: all that there are */
    size_t wished;             /* rounds that were to count; grows with --rounds-max */
    size_t round_count;
    struct comparison_round *rounds;

    /* comparison_judge */
    size_t counted; /* rounds in which both runs passed */
    LIST_OF(struct comparison_line) lines;
};

/* Several that belong together are judged together: chance has as many tries as all have measures.
 */
void comparison_judge(struct arena *arena, struct comparison *comparisons, size_t count);
/*
 * Would more rounds tell more? Only the width of the intervals is looked at, never where they lie:
 * who went on until a difference shows would find one between equal servers, too. (Anscombe, Large
 * sample theory of sequential estimation, 1952.) Before comparison_judge.
 */
bool comparison_is_blunt(struct arena *arena, const struct comparison *comparison);
/*
 * The worst of: a run that was refused, aborted or not recovered; one that failed, or a measure in
 * which B is worse (EXIT_FAIL); too little to say anything (EXIT_INCONCLUSIVE).
 */
int comparison_exit_code(const struct comparison *comparison);
/* At most 100 columns wide. */
void comparison_text(const struct comparison *comparison, struct buffer *text);
json_t *comparison_json(const struct comparison *comparison); /* the caller owns it */
/* One line for each setting: in what it is better or worse than none. */
void comparison_table(const struct comparison *comparisons, size_t count, struct buffer *text);

#endif
