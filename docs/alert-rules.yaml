# SPDX-License-Identifier: MIT
# Alerting rules for postgres_exporter (0.11 or later) and node_exporter. Give the targets of each
# cluster a label `cluster`. `ordeal run alerts` causes the fault of each rule.
#
# There is no rule for commits that wait for a standby, since postgres_exporter 0.11 exports no wait
# events. PostgresStandbyGone fires once such a standby has disconnected.
groups:
  - name: postgresql
    rules:
      - alert: PostgresNoPrimary
        expr: >
          count by (cluster) (last_over_time(pg_up[1h]))
          unless count by (cluster) (pg_settings_transaction_read_only == 0)
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "No member of {{ $labels.cluster }} accepts writes" }

      # Every member that was scraped in the last hour counts, so a removed one fires for that long.
      - alert: PostgresStandbyGone
        expr: >
          count by (cluster) (last_over_time(pg_up[1h])) - 1
          > (count by (cluster) (pg_stat_replication_pg_wal_lsn_diff{state="streaming"})
             or 0 * count by (cluster) (pg_settings_transaction_read_only == 0))
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "A standby of {{ $labels.cluster }} is not streaming" }

      # The archiver tries again every minute.
      - alert: PostgresArchiverFails
        expr: >
          increase(pg_stat_archiver_failed_count[2m]) > 0
          unless increase(pg_stat_archiver_archived_count[1m]) > 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: "{{ $labels.instance }} cannot archive its WAL" }

      - alert: PostgresConnectionSlots
        expr: >
          sum by (cluster, instance) (pg_stat_database_numbackends)
          > 0.8 * max by (cluster, instance) (pg_settings_max_connections)
        for: 1m
        labels: { severity: warning }
        annotations: { summary: "{{ $labels.instance }} uses over 80% of max_connections" }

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
