/* SPDX-License-Identifier: MIT */
/*
 * PostgreSQL in the lab: what its nodes are given before they first start.
 *
 * What differs between nodes (synchronous_standby_names, certificates) lies on the system volume
 * and is included from postgresql.conf, so that a rewind or a base backup, which copies the data
 * folder of another node, does not carry the other's settings over.
 */
#ifndef ORDEAL_TOPOLOGIES_LAB_POSTGRES_H
#define ORDEAL_TOPOLOGIES_LAB_POSTGRES_H

#include "lib/base/buffer.h"
#include "lib/pgwire/scram.h"
#include "topologies/lab/lab.h"

enum { PASSWORD_TEXT_SIZE = 33 };

struct lab_password {
    char text[PASSWORD_TEXT_SIZE];
    char secret[SCRAM_SECRET_SIZE]; /* what servers are told of it */
};

struct lab_passwords {
    struct lab_password admin, load, replication, store;
};

enum status lab_passwords_draw(struct lab_passwords *ret_passwords, struct error *err);

/* Name to text: the settings that all nodes share, the lab file's over the lab's own. */
json_t *lab_postgres_parameters(const struct lab_spec *spec);
/* Texts of the files. */
void lab_postgres_settings(const struct lab_spec *spec, const struct lab_node *node,
                           struct buffer *text);
void lab_postgres_hba(struct buffer *text);
/* postgresql.auto.conf of a standby of `primary`. */
void lab_postgres_follow(const struct lab_spec *spec, const struct lab_node *standby,
                         const struct lab_node *primary, struct buffer *text);
/* Statements for the first start: roles, database, a slot a standby. */
void lab_postgres_first_sql(const struct lab_spec *spec, const struct lab_node *primary,
                            const struct lab_passwords *passwords, struct buffer *text);

/* On the node (its namespaces entered): make the data folder, from nothing. */
enum status lab_postgres_create(const struct lab_spec *spec, const struct lab_node *primary,
                                const struct lab_passwords *passwords, struct error *err);
/* On the node, once, before the first start: the WAL moves to the volume of its own. */
enum status lab_postgres_move_wal(const struct lab_spec *spec, struct error *err);
/* On the node: start the server, in the node's limited control group; does not wait. */
enum status lab_postgres_start(const struct lab_spec *spec, const struct lab_node *node,
                               struct error *err);

/* On the primary, when it runs: what the archiver wants once for each cluster, and a first backup.
 */
enum status lab_postgres_open_archive(const struct lab_spec *spec, struct error *err);

#endif
