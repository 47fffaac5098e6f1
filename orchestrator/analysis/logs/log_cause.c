/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/logs/log_cause.h"

#include <stdcountof.h>
#include <stdio.h>
#include <string.h>

#include "faults/manager.h"
#include "lib/base/utf8.h"

static const char correct[] = "correct that";

/* Causes come before their consequences: a server that was not rewound cannot stream. */
static const struct log_sign {
    const char *line;   /* what the line contains; NULL: an HA manager's login_failure */
    const char *quote;  /* where the quotation begins; NULL: an HA manager's copy_failure */
    const char *repair; /* NULL: the line is about a client */
    bool of_data;       /* a restart may not be enough */
} signs[] = {
    {"", "pg_basebackup: error: ", correct, true},
    {"", NULL, NULL, false},
    {"", "pg_rewind: error: ", correct, true},
    {"", "pg_rewind: fatal: ", correct, true},
    {NULL, "FATAL: ", NULL, true},
    {NULL, "fe_sendauth: ", NULL, true},
    {"No space left on device", "could not ", "free some space", false},
    {"", "PANIC: ", correct, true},
    {"is not a child of", "requested timeline ", "rewind it", true},
    {"forked off", "new timeline ", "rewind it", true},
    {"has already been removed", "requested WAL segment ", "give it that WAL from the archive",
     true},
    {"", "FATAL:  could not locate ", correct, true},
    {"", "FATAL:  could not access status ", correct, true},
    /* From PostgreSQL 19 on, that message names only the file. */
    {" file \"pg_xact/", "FATAL:  could not ", correct, true},
    {" file \"pg_multixact/", "FATAL:  could not ", correct, true},
    {" file \"pg_subtrans/", "FATAL:  could not ", correct, true},
    {" file \"pg_commit_ts/", "FATAL:  could not ", correct, true},
    {"", "FATAL:  could not ", correct, false},
    {"authentication failed", "FATAL: ", NULL, false},
    {"pg_hba.conf", "FATAL: ", NULL, false},
    {"", "FATAL: ", correct, false},
};

/*
 * Every restart of a healthy member logs these, except the last: pg_rewind reports that for a
 * server whose recovery fails, and the server has logged why.
 */
static bool is_routine(const char *line)
{
    static const char *const routine[] = {"the database system is ",   "terminating ",
                                          "connection to client lost", "postmaster exited",
                                          "too many clients",          "single-user mode"};

    for (size_t i = 0; i < countof(routine); i++)
        if (strstr(line, routine[i]) != NULL)
            return true;
    return false;
}

/* Where the quotation begins in the line; NULL if the line is not of this sign. */
static const char *find(const struct log_sign *sign, const char *line, const char **ret_repair)
{
    *ret_repair = sign->repair;
    if (sign->line != NULL && sign->quote != NULL)
        return strstr(line, sign->line) != NULL ? strstr(line, sign->quote) : NULL;
    EACH_MANAGER (manager) {
        const char *words = sign->quote != NULL ? manager->login_failure : manager->copy_failure;

        if (words == NULL || strstr(line, words) == NULL)
            continue;
        *ret_repair = sign->quote != NULL ? manager->login_repair : manager->copy_repair;
        return strstr(line, sign->quote != NULL ? sign->quote : words);
    }
    return NULL;
}

/* The archiver writes to the server's log, and the server then reports its exit code. */
static void read_archiver(struct log_cause *cause, const char *line)
{
    const char *failed = strstr(line, "archive command failed"), *error = strstr(line, "ERROR: ");

    if (failed == NULL)
        failed = strstr(line, "archive command was terminated");
    if (failed != NULL) {
        const char *text = cause->program_error[0] != '\0' ? cause->program_error : failed;

        utf8_print(cause->archiver_error, sizeof cause->archiver_error, "%.*s",
                   (int) strcspn(text, "\r\n"), text);
        cause->program_error[0] = '\0';
    } else if (error != NULL &&
               strstr(line, "ERROR:  ") == NULL) { /* PostgreSQL's has two spaces */
        utf8_print(cause->program_error, sizeof cause->program_error, "%s", error);
    }
}

void log_cause_read(struct log_cause *cause, const char *file, const char *line)
{
    const struct log_sign *end = cause->sign != NULL ? cause->sign + 1 : signs + countof(signs);

    read_archiver(cause, line);
    EACH_MANAGER (manager)
        cause->rebuilt |= manager->rebuilt != NULL && strstr(line, manager->rebuilt) != NULL;
    for (const struct log_sign *sign = signs; sign < end; sign++) {
        const char *repair, *quote = find(sign, line, &repair);

        if (quote == NULL || is_routine(line))
            continue;
        if (repair == NULL)
            return;
        cause->sign = sign;
        cause->repair = repair;
        cause->file = file;
        utf8_print(cause->text, sizeof cause->text, "%.*s", (int) strcspn(quote, "\r\n"), quote);
        return;
    }
}

const char *log_cause_repair(const struct log_cause *cause)
{
    return cause->sign != NULL ? cause->repair : "start or restart its services";
}

bool log_cause_is_of_data(const struct log_cause *cause)
{
    return cause->sign != NULL && cause->sign->of_data;
}

bool log_cause_is_of_copy(const struct log_cause *cause)
{
    return cause->sign == &signs[0] || (cause->sign != NULL && cause->sign->quote == NULL);
}
