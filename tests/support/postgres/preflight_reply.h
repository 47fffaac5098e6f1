/* SPDX-License-Identifier: MIT */
/* A complete reply to postgres.preflight, about which the audit has nothing to say. */
#ifndef ORDEAL_TESTS_SUPPORT_POSTGRES_PREFLIGHT_REPLY_H
#define ORDEAL_TESTS_SUPPORT_POSTGRES_PREFLIGHT_REPLY_H

/* JSON with single quotes. */
static const char preflight_reply[] =
    "{'version': '17.2', 'version_number': 170002, 'in_recovery': false, 'sessions': 0,"
    "'replay_pause': null, 'superuser': true, 'data_bytes': 100, 'locales': [],"
    "'wal_segment_bytes': 16777216,"
    "'setting_sources': {}, 'own_settings': [], 'prepared_transactions': [], 'logins': [],"
    "'settings': {'fsync': 'on', 'full_page_writes': 'on', 'data_checksums': 'on',"
    " 'synchronous_commit': 'on', 'synchronous_standby_names': 'ANY 1 (n2, n3)',"
    " 'max_slot_wal_keep_size': '1024', 'max_replication_slots': '10', 'archive_mode': 'on',"
    " 'archive_command': '/bin/true',"
    " 'recovery_min_apply_delay': '0', 'track_activities': 'on', 'track_counts': 'on',"
    " 'wal_log_hints': 'on', 'hot_standby_feedback': 'on'},"
    "'workload': {'user': 'app', 'database': 'app', 'synchronous_commit': 'on',"
    " 'read_only': 'off', 'statement_timeout': '0', 'may_create': true, 'superuser': false},"
    "'archiver': {'waiting': 0, 'waiting_s': 0, 'timeout_s': 60, 'failing': null},"
    "'layout': {'obstacles': [], 'outside': []}, 'leftover': null, 'publication': null,"
    "'volumes': [{'path': '/data', 'free_bytes': 500, 'total_bytes': 1000}]}";

#endif
