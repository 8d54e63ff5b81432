# Alert rules for Prometheus (`rule_files`). They assume that the job is named "torc". The metrics are described in
# docs/reference/info-and-metrics.md. Check after a change: promtool check rules prometheus-alerts.yml
groups:
  - name: torc
    rules:
      - alert: TorcNodeDown
        expr: up{job="torc"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          description: "Restart the node, or replace it if its disk is lost. With three replicas, the cluster keeps serving while one node is down."

      - alert: TorcNodeNotReady
        expr: torc_ready == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running but not ready"
          description: "The node's /ready gives the reason: it is loading, joining or catching up, or has left the ring."

      - alert: TorcWritesRefused
        expr: torc_log_ok == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} can't write its log"
          description: "The disk is full or failing; the server's log file names the error."

      - alert: TorcDiskFillsUp
        expr: torc_disk_free_bytes < 0.15 * (torc_disk_free_bytes + torc_log_size_bytes + (torc_table_size_bytes or 0 * torc_log_size_bytes))
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of disk left"
          description: "Compaction needs room beside the data. Add a node, or give this one a larger disk."

      - alert: TorcMemoryNearlyFull
        expr: torc_memory_limit_bytes > 0 and torc_memory_used_bytes > 0.95 * torc_memory_limit_bytes
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is at its maxmemory"
          description: "Values move to the disk, or keys are evicted, as maxmemory-policy says."

      - alert: TorcClientsNearLimit
        expr: torc_connected_clients > 0.9 * torc_max_clients
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} clients, nearly maxclients"

      - alert: TorcCertificateExpiresSoon
        expr: torc_tls_certificate_expires_in_seconds > 0 < clamp_max(torc_tls_certificate_lifetime_seconds / 5, 14 * 86400)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the {{ $labels.certificate }} certificate expires in {{ $value | humanizeDuration }}"
          description: "Replace its file. The server reloads it without a restart."

      - alert: TorcCertificateExpired
        expr: torc_tls_certificate_expires_in_seconds <= 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the {{ $labels.certificate }} certificate has expired"
          description: "New TLS connections fail. Replace its file. The server reloads it without a restart."

      - alert: TorcCertificateNotReloaded
        expr: torc_tls_reload_ok == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} can't use its changed TLS files"
          description: "The server still uses the earlier ones, but a restart may fail. Its log names the file."

      - alert: TorcCommandsRefused
        expr: rate(torc_noreplicas_replies_total[5m]) + rate(torc_indoubt_replies_total[5m]) > 0.1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: commands are failing because too few replicas answer"

      - alert: TorcMemberDown
        expr: max(torc_members_down) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} members of the ring are down"
          description: "Their shards have fewer replicas until these members return or are replaced."

      - alert: TorcLinkCut
        expr: torc_members_relayed > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reaches {{ $value }} members only through another node"
          description: "Its log names them. Check the network and the firewalls between these machines."

      - alert: TorcRepairsFallBehind
        expr: torc_oldest_comparison_seconds > 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: a shard hasn't been compared for {{ $value | humanizeDuration }}"

      - alert: TorcHintsDropped
        expr: increase(torc_hints_dropped_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is refusing hints for a node that is down (hint-limit)"

      - alert: TorcNoLeader
        expr: torc_groups_without_leader > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows no leader for some linearizable keys"

      - alert: TorcDataDamaged
        expr: increase(torc_damaged_reads_total[1h]) + increase(torc_scrub_damaged_records_total[1h]) > 0 or torc_tables_damaged > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} found damaged data on its disk"
          description: "A cluster node restores the data from the other replicas. Check the disk."

      - alert: TorcSearchLacksMemory
        expr: torc_search_stopped_indexes > 0 or torc_search_indexes_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the search indexes don't fit into memory, so queries or writes fail"

      - alert: TorcBackupFailed
        expr: torc_backup_ok == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the last backup failed"

      # The age is -1 until a node's first `torc backup`. A day and two hours suits nightly backups.
      - alert: TorcBackupTooOld
        expr: torc_last_backup_age_seconds > 26 * 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the last torc backup ended {{ $value | humanizeDuration }} ago"

      # Later backups don't close a gap, so this fires for a day after the backup that has left it.
      - alert: TorcBackupGap
        expr: torc_backup_gap_age_seconds >= 0 < 26 * 3600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: torc backup left a gap in its history {{ $value | humanizeDuration }} ago"
          description: "torc doctor names the times that can't be restored. Raise log-retention and log-retention-size, or back up more often."

      - alert: TorcRestoreIncomplete
        expr: torc_restore_waiting_prefixes > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: keys that were linearizable in its backup are still leaderless"
          description: "Start the other nodes on their backups, or send TORC.RING LINEARIZABLE ADD for each prefix that the node's log names."

      # A new node gets the same time for its first backup. The offset covers a node that restarts often.
      # Remove this rule if you don't use `torc backup`.
      - alert: TorcBackupMissing
        expr: >-
          torc_last_backup_age_seconds < 0
          and (torc_uptime_seconds > 26 * 3600 or torc_last_backup_age_seconds offset 26h)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has never been copied by torc backup"
