/* SPDX-License-Identifier: MIT */
/*
 * A pattern matches the start of a text: # is a number, ~ a few words without a colon or an
 * apostrophe, and $ the end. It must be too specific for an application's RAISE to begin that way.
 */
#include "lib/pg/log_messages.h"

#include <string.h>

enum { WORDS_BYTES = 80 };

/* clang-format off */
/* Data may follow these words. */
static const char *const heads[] = {
    "statement:", "duration: #.# ms", "execute ", "parameters:", "Parameters:", "AUDIT:",
    "Failed process was running:", "Failing row contains", "invalid input syntax",
    "invalid input value", "invalid byte sequence", "syntax error", "malformed ", "unterminated ",
    "value ", "date/time field value out of range", "division by zero",
    "duplicate key value violates unique constraint", "null value in column",
    "new row for relation", "insert or update on table", "update or delete on table",
    "permission denied for table", "conflict detected on relation",
    "invalid value for parameter \"~\"", "invalid command-line argument",
    NULL};

/* Shown to the end of their first line. */
static const char *const messages[] = {
    /* a crash, also translated */
    "~(PID #) exited with ", "~(PID #) was terminated by ",
    "~(PID #) wurde von Signal #", "~(PID #) fue terminado por una señal #",
    "~(PID #) a été arrêté par le signal #", "~(PID #) è stato terminato dal segnale #",
    "~(PID #)はシグナル#", "~(PID #) დასრულდა სიგნალით: #",
    "~(PID #) 프로세스가 #", "~(PID #) был завершён по сигналу #",
    "~(PID #) terminerades av signal #", "~(PID #) був перерваний сигналом #",
    "~(PID #) 被信号 #",
    /* processes */
    "starting PostgreSQL ", "listening on ", "database system ", "the database system ",
    "received SIGHUP", "received ~ shutdown request", "received promote request", "shutting down$",
    "aborting any active ", "aborting startup ", "abnormal database system ",
    "shutting down due to ", "shutting down because ", "terminating any other ",
    "terminating connection ", "terminating wal", "all server processes ", "issuing SIG",
    "performing immediate shutdown ", "could not fork ", "could not bind IPv",
    "could not bind Unix", "could not create listen socket", "The postmaster has commanded ",
    "Is another postmaster ", "redirecting log output ", "ending log output ", "Future log output ",
    /* configuration */
    "parameter \"~\" changed to ", "parameter \"~\" removed from ",
    "parameter \"~\" cannot be changed ", "configuration file \"",
    "unrecognized configuration parameter \"~\" in file ", "could not open configuration ",
    "could not load library ", "could not load server certificate ", "could not load private key ",
    "invalid authentication method ", "invalid connection type ", "line # of configuration file ",
    "~.conf was not reloaded", "~ = # is a lower setting ",
    /* checkpoints and recovery */
    "checkpoint starting:", "checkpoint complete:", "checkpoint request failed",
    "checkpoints are occurring ", "restartpoint ", "recovery restart point ", "recovery stopping ",
    "recovery has paused", "recovery still waiting ", "recovery finished waiting ", "redo starts ",
    "redo done ", "redo in progress", "redo is not required", "entering standby mode",
    "consistent recovery state ", "Consistent recovery state ", "starting archive recovery",
    "starting backup recovery", "starting point-in-time ", "completed backup recovery",
    "archive recovery complete", "last completed transaction ", "Last completed transaction ",
    "syncing data directory ", "resetting unlogged relations ", "recovering prepared transaction #",
    "hot standby is not possible ", "selected new timeline ", "new target timeline ",
    "new timeline #", "requested timeline #", "Latest checkpoint is ", "This server's history ",
    "If this has occurred more than once", "WAL ", "End of WAL ",
    "invalid record length ", "invalid record offset ", "invalid magic number ",
    "invalid resource manager ", "invalid info bits ", "invalid contrecord ",
    "invalid primary checkpoint ", "invalid checkpoint record", "incorrect resource manager ",
    "record with incorrect prev-link ", "unexpected pageaddr ", "unexpected timeline ID ",
    "out-of-sequence timeline ", "contrecord is requested ", "there is no contrecord ",
    "successfully skipped missing contrecord ",
    /* replication and the archive */
    "started streaming WAL ", "restarted WAL streaming ", "waiting for WAL ",
    "fetching timeline history ", "replication terminated ", "primary server contains no more ",
    "highest timeline #", "requested WAL segment ", "requested starting point ", "standby \"",
    "replication slot \"", "all replication slots ", "received replication command:",
    "invalidating slot \"", "invalidating obsolete replication slot ", "The slot's restart_lsn ",
    "can no longer ~ replication slot \"", "cannot read from logical replication slot \"",
    "This replication slot has been invalidated ", "This slot has been invalidated ",
    "This slot has never previously reserved WAL", "could not synchronize replication slot \"",
    "exiting from slot synchronization ",
    "terminating process # to release ", "logical decoding ", "starting logical decoding ",
    "logical replication ~ worker ", "terminating logical replication ",
    "Streaming transactions committing ", "could not start WAL streaming",
    "could not connect to the publisher", "could not connect to the primary",
    "canceling wait for synchronous ", "canceling the wait for synchronous ",
    "The transaction has already committed ", "The primary's identifier ", "archive command ",
    "The failed archive command ", "archiving write-ahead log ", "archive_mode enabled",
    "restored log file \"", "could not restore file \"", "still waiting for all required WAL ",
    "base backup ", "aborting backup due to ",
    /* storage and memory */
    "could not ~ file \"", "could not ~ directory \"", "could not ~ block #",
    "could not ~ blocks #", "could not ~ log file ", "could not ~ log segment ",
    "could not ~ WAL segment ", "could not ~ shared memory ",
    "could not access status of transaction ", "could not flush dirty data", "Could not ~ file \"",
    "Could not access ~ of transaction #", "Could not access ~ of multixact #",
    "Could not access multixact member at offset #",
    "Check free disk space", "invalid page in block ", "page verification failed",
    "checksum verification failed in file ", "unexpected data beyond EOF ", "missing chunk number ",
    "unexpected chunk ", "found xmin #", "found multixact #", "index \"~\" contains ",
    "xlog flush request ", "request to flush past ", "writing block #", "out of memory$",
    "out of shared memory", "out of file descriptors", "Failed on request of size ",
    "temporary file: path ", "temporary file size exceeds ",
    /* corruption */
    "MultiXactId # ", "cache lookup failed for ", "could not open relation with OID #",
    "right sibling's left-link ", "failed to re-find parent key ", "compressed ~ is corrupt",
    "invalid memory alloc request size #", "corrupted page pointers", "corrupted line pointer",
    "~ invariant violated for index ",
    /* vacuum */
    "automatic vacuum ", "automatic aggressive vacuum ", "automatic analyze ", "autovacuum ",
    "canceling autovacuum task", "oldest xmin is ", "oldest multixact is ",
    "cutoff for ~ is far in the past", "database ~ must be vacuumed ",
    "database is not accepting commands ", "multixact \"members\" limit ",
    "bypassing nonessential ",
    /* sessions */
    "connection received: ", "connection authenticated: ", "connection authorized: ",
    "replication connection authorized: ", "disconnection: session time", "Connection matched ",
    "could not receive data from ", "could not send data to client", "could not send data to WAL",
    "could not accept SSL ", "could not accept new connection", "failed to send SSL ",
    "SSL error: ", "unexpected EOF on ", "incomplete startup packet", "canceling statement due to ",
    "cannot execute ~ in a read-only transaction", "cannot execute ~ during recovery",
    "recovery is in progress", "current transaction is aborted",
    "could not serialize access due to ", "deadlock detected$", "Process # waits for ",
    "process # still waiting for ", "process # acquired ", "Process holding the lock: ",
    "User query might have needed ", "User was holding ",
    NULL};

/* The same, but only as a FATAL, which an application cannot raise unless exit_on_error is on. */
static const char *const fatal_messages[] = {
    /* the system */
    "could not access ", "could not allocate ", "could not attach ", "could not bind ",
    "could not change ", "could not close ", "could not connect ", "could not create ",
    "could not determine ", "could not drop ", "could not execute ", "could not find ",
    "could not get ", "could not identify ", "could not initialize ", "could not load ",
    "could not locate ", "could not look up ", "could not map ", "could not obtain ",
    "could not open ", "could not read ", "could not receive ", "could not recover ",
    "could not register ", "could not remove ", "could not resize ", "could not restore ",
    "could not send ", "could not set ", "could not start ", "could not stat ", "could not write ",
    "out of memory", "insufficient file descriptors ", "not enough shared memory ",
    "huge pages not supported ", "epoll_", "pipe() failed", "semop(", "semctl(", "fcntl(",
    /* the start */
    "data directory ", "specified data directory ", "\"~\" is not a valid data directory",
    "database files are incompatible ", "incorrect checksum in control file",
    "control file contains ", "lock file \"", "bogus data in lock file ",
    "pre-existing shared memory ", "no socket created ", "private key file \"",
    "check of private key failed", "SSL is not supported ", "incompatible library ",
    "resource manager with ID #", "required WAL directory ", "invalid data in file \"",
    "backup_label contains ", "syntax error in history file", "invalid data in history file",
    "database locale is incompatible ", "max_wal_senders ", "superuser_reserved_connections ",
    "\"superuser_reserved_connections\" ", "~ must be loaded via ", "~ can only be loaded via ",
    "\"~\" must be at least twice ", "parameter \"~\" requires a ",
    "unrecognized configuration parameter \"", "multiple recovery targets ", "must specify ",
    /* recovery and replication */
    "recovery ", "requested recovery stop point ", "using recovery command file ",
    "standby mode is not supported ", "mismatch in ", "maximum number of prepared transactions ",
    "too many KnownAssignedXids", "too many replication slots ", "logical replication slot \"",
    "physical replication slot \"", "replication slot file \"", "checksum mismatch for ",
    "number of requested standby connections ", "cannot continue WAL streaming",
    "timeline # ", "according to history file, ", "the standby was promoted ",
    "invalid response from primary ", "invalid standby message ", "unexpected message type ",
    "invalid timeline ", "archive modules ", "both ~ set$",
    /* sessions */
    "terminating ", "postmaster exited ", "connection to client lost", "sorry, too many clients ",
    "remaining connection slots ", "too many connections for ", "~ authentication failed for ",
    "authentication failed for user ", "canceling authentication ", "no pg_hba.conf entry ",
    "pg_hba.conf rejects ", "connection requires a valid client certificate",
    "client certificates can only be ", "role \"~\" does not exist", "role \"~\" is not permitted ",
    "database \"~\" does not exist", "database \"~\" is not currently accepting ",
    "cannot connect to invalid database ", "permission denied for database ",
    "permission denied to start WAL sender", "must be superuser ", "no PostgreSQL user name ",
    "unsupported frontend protocol ", "invalid frontend message type #", "invalid startup packet ",
    "expected password response", "expected SASL response",
    NULL};

/* Of Ordeal's workload and of standbys. */
static const char *const statements[] = {
    "/*ordeal ", "START_REPLICATION ", "CREATE_REPLICATION_SLOT ", "BASE_BACKUP ",
    "TIMELINE_HISTORY ", "IDENTIFY_SYSTEM",
    NULL};

/* Lines without a label. They may begin with the directory of the program. */
static const char *const programs[] = {
    /* Patroni, WAL-G, pgBackRest, Barman and WAL-E */
    "#-#-# #:#:#,# ~INFO: ", "#-#-# #:#:#,# ~WARNING: ", "#-#-# #:#:#,# ~ERROR: ",
    "#-#-# #:#:#,# ~CRITICAL: ", "{\"asctime\": ", "INFO: #/#/# #:", "WARNING: #/#/# #:",
    "ERROR: #/#/# #:", "#-#-# #:#:#.# P# ", "P#   INFO: ", "P#   WARN: ", "P#  ERROR: ",
    "ERROR: [#]: ", "WARN: ", "wal_e.",
    /* PostgreSQL's programs */
    "postgres: ", "postmaster: ", "pg_ctl: ", "pg_rewind: ", "pg_basebackup: ", "pg_waldump: ",
    "pg_controldata: ", "pg_archivecleanup: ", "pg_ctlcluster: ", "initdb: ",
    "PostgreSQL stand-alone backend #", "waiting for server to ", "server started$",
    "server stopped$", "server signaled$", "server promoting$", "server promoted$",
    "~:# - accepting connections$", "~:# - rejecting connections$", "~:# - no response$",
    /* what an archive_command is usually made of */
    "wal-g: ", "pgbackrest: ", "cp: ", "mv: ", "mkdir: ", "test: ", "gzip: ", "lz4: ", "zstd: ",
    "rsync: ", "rsync error: ", "scp: ", "ssh: ", "curl: (#) ", "env: ", "envdir: ", "timeout: ",
    "sh: ", "bash: ", "~.sh: line #: ", "~.sh: #: ", "upload failed: ", "download failed: ",
    "Host key verification failed.", "~: Permission denied (publickey",
    /* the loader */
    "~: error while loading shared libraries: ", "~: symbol lookup error: ", "ERROR: ld.so: ",
    "~: /lib", "~: /usr/lib",
    /* the end of a process, from an assertion, glibc, a shell, Go or Python */
    "TRAP: ", "free(): ", "malloc(): ", "realloc(): ", "munmap_chunk(): ", "double free or ",
    "corrupted size vs. ", "corrupted double-linked list", "*** stack smashing ",
    "*** buffer overflow ", "terminate called ", "LLVM ERROR: ", "Killed$", "Terminated$",
    "Aborted$", "Aborted (core dumped)$", "Segmentation fault", "Bus error", "Illegal instruction",
    "panic: runtime error: ", "fatal error: runtime: ", "Fatal Python error: ",
    "During handling of the above exception, ", "The above exception was the direct cause ",
    /* the sum of a dump of the memory contexts, and journalctl's note of a reboot */
    "Grand total: # bytes in # blocks; ", "-- Boot ", "-- Reboot --$",
    NULL};
/* clang-format on */

/* Matches up to a ~. Returns the text after the match, or NULL. */
static const char *match_part(const char *pattern, const char *text)
{
    for (; *pattern != '\0' && *pattern != '~'; pattern++) {
        if (*pattern == '$')
            return *text == '\0' ? text : NULL;
        size_t length = *pattern == '#'   ? strspn(text, "0123456789")
                        : *pattern == '"' ? strspn(text, "\\\"")
                                          : *pattern == *text;
        if (length == 0)
            return NULL;
        text += length;
    }
    return text;
}

static const char *match(const char *pattern, const char *text)
{
    const char *rest = match_part(pattern, text);
    const char *words = rest != NULL ? strchr(pattern, '~') : NULL;

    if (words == NULL)
        return rest;
    size_t length = strcspn(rest, ":'");
    const char *limit = rest + (length < WORDS_BYTES ? length + 1 : WORDS_BYTES);
    for (; (rest = memchr(rest, words[1], (size_t) (limit - rest))) != NULL; rest++) {
        const char *end = match_part(words + 1, rest);
        if (end != NULL)
            return end;
    }
    return NULL;
}

static const char *match_any(const char *const *patterns, const char *text)
{
    const char *end = NULL;

    for (; *patterns != NULL && end == NULL; patterns++)
        if (**patterns == *text || **patterns == '~' || **patterns == '#')
            end = match(*patterns, text);
    return end;
}

bool log_line_begins(const char *line, const char *const *patterns)
{
    return match_any(patterns, line) != NULL;
}

bool log_line_is_of_program(const char *line)
{
    const char *slash = *line == '/' ? memrchr(line, '/', strcspn(line, ": ")) : NULL;

    return log_line_begins(slash != NULL ? slash + 1 : line, programs);
}

/* The length of the text up to the end of these words, or all of it. */
static size_t up_to(const char *text, const char *words)
{
    const char *at = strstr(text, words);

    return at != NULL ? (size_t) (at - text) + strlen(words) : strlen(text);
}

size_t log_message_shown(enum log_text kind, const char *text)
{
    if (kind == LOG_TEXT_SQL)
        return match_any(statements, text) != NULL ? strlen(text) : 0;
    if (match("syntax error in file \"", text) != NULL)
        return up_to(text, "near token");
    const char *head = match_any(heads, text); /* also of a FATAL, for exit_on_error */
    if (head != NULL)
        return (size_t) (head - text);
    bool known = kind == LOG_TEXT_SERVER || match_any(messages, text) != NULL ||
                 (kind == LOG_TEXT_FATAL && match_any(fatal_messages, text) != NULL);
    return known ? strlen(text) : 0;
}
