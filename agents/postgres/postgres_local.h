/* SPDX-License-Identifier: MIT */
/*
 * What the methods that control PostgreSQL share: control sessions, programs run as the owner of
 * the data folder, connection strings, and the facts that are on disk.
 *
 * A control session never waits for standbys (synchronous_commit = local): what Ordeal does to a
 * cluster must not hang because the quorum is gone. Passwords never go into arguments or
 * settings: a program gets one in its environment, and a standby in a file.
 */
#ifndef ORDEAL_AGENTS_POSTGRES_LOCAL_H
#define ORDEAL_AGENTS_POSTGRES_LOCAL_H

#include "agents/core/method.h"
#include "lib/base/buffer.h"
#include "lib/os/process.h"
#include "lib/pg/pg_processes.h"

/*
 * Superuser on `address` (NULL: this node) in `database` (NULL: the session's default); or the
 * primary behind the session's connection string, where commits do wait for standbys.
 */
enum status postgres_connect(const struct session *session, const char *address,
                             const char *database, int64_t deadline_ns, PGconn **ret_connection,
                             struct error *err);
/* First column of the first row, parsed; json_decref() it. */
enum status postgres_query_json(PGconn *connection, const char *sql, int64_t deadline_ns,
                                json_t **ret_json, struct error *err);
/* Is this server in recovery? */
enum status postgres_in_recovery(PGconn *connection, int64_t deadline_ns, bool *ret_in_recovery,
                                 struct error *err);

/* Between two looks at a condition: waits 10 ms; false when the deadline has passed. */
bool postgres_wait_turn(int64_t deadline_ns);
/* The earlier of the deadline and `ms` from now. */
int64_t postgres_deadline(int64_t deadline_ns, int64_t ms);

const char *postgres_program(struct arena *arena, const struct session *session, const char *name);
/* The data directory as the cluster's programs see it. They run in its container, if it has one. */
const char *postgres_inner_data(const struct session *session);
/* container_server_path(), with "" for a file that is not found. */
const char *postgres_path(struct arena *arena, const struct session *session, const char *path);
/* Runs as the data folder's owner, with LC_ALL=C, PGOPTIONS, and PGPASSWORD if a file is given. */
enum status postgres_run(const struct session *session, const char *const *argv,
                         const char *password_file, int64_t deadline_ns,
                         struct process_result *ret_result, struct error *err);
/* The same with more than an argv. */
enum status postgres_run_spec(const struct session *session, struct process_spec spec,
                              const char *password_file, int64_t deadline_ns,
                              struct process_result *ret_result, struct error *err);
/* archive_command or restore_command as PostgreSQL fills it: %p, %f and %%; in the arena. */
const char *postgres_command(struct arena *arena, const char *command, const char *path,
                             const char *name);
/* Folder that holds the data folder. */
const char *postgres_parent(struct arena *arena, const struct session *session);
/* The slot that this node uses as a standby. */
const char *postgres_slot_name(struct arena *arena, const struct session *session);
/* Node of the session by name; STATUS_NOT_FOUND. */
enum status postgres_peer(const struct session *session, const char *name,
                          const struct fault_peer **ret_peer, struct error *err);
/* The path of the standby's password file, beside the data folder. */
const char *postgres_passfile(struct arena *arena, const struct session *session);
/* Gives it only the password that this primary_conninfo needs, or removes it if that is none. */
enum status postgres_passfile_update(const struct session *session, const char *conninfo,
                                     struct error *err);
/* To a WAL sender, as the replication user if there is one. */
enum status postgres_connect_replication(const struct session *session, const char *host,
                                         const char *application, int64_t deadline_ns,
                                         PGconn **ret_connection, struct error *err);
/*
 * Connection string to a peer for a program or for primary_conninfo; without a password.
 * `application` NULL: the node's name, by which the primary's sync set knows it.
 */
const char *postgres_conninfo(struct arena *arena, const struct session *session,
                              const struct fault_peer *peer, enum session_user user,
                              const char *application, const char *passfile);
/* Create (or empty) a file that belongs to the data folder's owner, 0600, and sync it. */
enum status postgres_write_file(const struct session *session, const char *path, const char *text,
                                size_t length, struct error *err);
enum status postgres_owner(const struct session *session, uid_t *ret_uid, gid_t *ret_gid,
                           struct error *err);

/* Line `number` (from 1) of a small file, without its end; false when there is none. */
bool postgres_file_line(const char *path, int number, char *line, size_t size);
/* From postmaster.pid: the directory of the server's Unix socket, and whether it shuts down. */
bool postgres_socket_folder(const struct session *session, char *folder, size_t size);
bool postgres_is_stopping(const struct session *session);

/* Refuses a server of a container: the host's programs would misread its pids and paths. */
enum status postgres_require_host(const struct session *session, struct error *err);
/* Refuses (STATUS_REFUSED) when any process of the server is alive. */
enum status postgres_require_stopped(const struct session *session, struct error *err);
/* The postmaster when it is alive, else NULL. */
const struct pg_process *postgres_postmaster(const struct pg_processes *processes);

/* Facts of pg_controldata. */
struct postgres_control {
    const char *state, *system_identifier; /* "in production" */
    uint32_t timeline;                     /* greater of checkpoint and minimum recovery end */
    uint64_t lsn;                          /* greater of the same two positions */
    long block_bytes, relation_segment_blocks;
    long segment_bytes, max_prepared_transactions, max_locks_per_transaction;
};
enum status postgres_control(struct arena *arena, const struct session *session,
                             int64_t deadline_ns, struct postgres_control *ret_control,
                             struct error *err);
struct postgres_history {
    size_t count;
    const struct server_timeline *items;
};
/* The history of a timeline from pg_wal; empty for the first one, or without its file. */
struct postgres_history postgres_history(struct arena *arena, const struct session *session,
                                         uint32_t timeline);
/*
 * Highest timeline of which pg_wal has the segment that ends at or holds `lsn`; 0 when there is
 * none.
 */
uint32_t postgres_segment_timeline(const struct session *session, uint64_t lsn,
                                   uint64_t segment_bytes);

#endif
