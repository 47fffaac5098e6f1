# SPDX-License-Identifier: MIT
# Alerting rules for postgres_exporter (0.11 or later) and node_exporter. Give the targets of each
# cluster a label `cluster`. `ordeal run alerts` causes the fault of each rule.
# The role of postgres_exporter needs only pg_monitor. Start it with
# --extend.query-path=alert-queries.yaml, or an archiver that hangs or dies goes unnoticed.
#
# While a server has no free connection slot, pg_up stays 1 on the connection that the exporter
# keeps. Newer exporters lose the metrics for which they connect anew; since 0.20, that is nearly all.
# If the slots fill before the exporter has connected, as after a restart, pg_up is 0. For a primary,
# PostgresNoPrimary then fires instead of PostgresConnectionSlots.
#
# There is no rule for commits that wait for a standby, since postgres_exporter 0.11 exports no wait
# events. PostgresStandbyGone fires once such a standby has disconnected.
groups:
  - name: postgresql
    rules:
      # A member that answers has the role in which it was last seen.
      - alert: PostgresNoPrimary
        expr: >
          count by (cluster) (last_over_time(pg_up[1h]))
          unless on (cluster) (last_over_time(pg_settings_transaction_read_only[1d]) == 0
                               and on (cluster, instance) pg_up == 1)
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "No member of {{ $labels.cluster }} accepts writes" }

      # All members but one need a WAL sender, and so does each active logical slot. Clients that
      # only store WAL are known by their application_name: add yours, or it hides a lost standby.
      # Every member that was scraped in the last hour counts, so a removed one fires for that long.
      - alert: PostgresStandbyGone
        expr: >
          count by (cluster) (last_over_time(pg_up[1h]) or pg_replication_slots_active{database!=""} == 1) - 1
          > (count by (cluster) (pg_stat_replication_pg_current_wal_lsn_bytes{state=~"streaming|catchup",
                                 application_name!~"pg_receivewal|pg_basebackup|barman_.*"})
             or 0 * count by (cluster) (pg_settings_transaction_read_only == 0))
          unless on (cluster) (pg_up == 1 unless on (cluster, instance) pg_settings_transaction_read_only)
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "A standby of {{ $labels.cluster }} is not streaming" }

      # The archiver tries again every minute. PostgreSQL counts no failure if the command hangs, is
      # killed or does not exist; then only the waiting WAL of alert-queries.yaml shows it.
      - alert: PostgresArchiverFails
        expr: >
          count by (cluster, instance)
            (increase(pg_stat_archiver_failed_count[2m]) > 0 or pg_archive_waiting_seconds > 60)
          unless on (cluster, instance) increase(pg_stat_archiver_archived_count[1m]) > 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} cannot archive its WAL" }

      - alert: PostgresConnectionSlots
        expr: >
          sum by (cluster, instance) (pg_stat_database_numbackends)
          > 0.8 * max by (cluster, instance) (pg_settings_max_connections)
          or max by (cluster, instance) (pg_up == 1 unless on (cluster, instance) pg_stat_database_numbackends)
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} uses over 80% of max_connections, or refuses new connections" }

      - alert: VolumeFills
        expr: node_filesystem_avail_bytes < 0.2 * node_filesystem_size_bytes and node_filesystem_readonly == 0
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.mountpoint }} on {{ $labels.instance }} is over 80% full" }

      - alert: HostSwaps
        expr: rate(node_vmstat_pswpout[2m]) + rate(node_vmstat_pswpin[2m]) > 50
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} swaps more than 50 pages a second" }
