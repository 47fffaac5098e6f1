/* SPDX-License-Identifier: MIT */
/* What a line from the operator means. */
#ifndef ORDEAL_ORCHESTRATOR_GAMEDAY_REPLY_H
#define ORDEAL_ORCHESTRATOR_GAMEDAY_REPLY_H

enum reply_kind {
    REPLY_UNKNOWN,
    REPLY_EMPTY,
    REPLY_GO,
    REPLY_SKIP,
    REPLY_STOP,
    REPLY_NOTE,
    REPLY_COMMENT,
    REPLY_HELP,
    REPLY_DONE
};

struct reply {
    enum reply_kind kind;
    const char *text; /* what follows the command; of an unknown one the whole line */
};

/* Makes `line` printable text, into which the reply points. */
struct reply reply_parse(char *line);

#endif
