# SPDX-License-Identifier: MIT
# For PostgresArchiverFails in alert-rules.yaml: postgres_exporter --extend.query-path=THIS-FILE.
# The exporter's own metrics show neither archive_mode nor the WAL that waits for the archiver.
pg_archive:
  master: true # once for each server, also on standbys
  query: >
    SELECT coalesce(extract(epoch FROM now() - min(modification)), 0) AS waiting_seconds
    FROM pg_ls_archive_statusdir()
    WHERE name LIKE '%.ready' AND (current_setting('archive_mode') = 'always'
      OR current_setting('archive_mode') = 'on' AND NOT pg_is_in_recovery())
  metrics:
    - waiting_seconds: { usage: GAUGE, description: How long the oldest file has waited for the archiver }
