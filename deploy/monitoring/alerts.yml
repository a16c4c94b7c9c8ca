# Prometheus alert rules for Rondo. docs/monitoring.md explains each alert.
#
# Give each cluster, and each standalone node, a scrape job of its own, with any name.
# Most nodes of a cluster notice the same failure, so these rules aggregate by job and fire once for the cluster.
# Only the alerts about the process or the disk of one node keep the label instance.
groups:
- name: rondo
  rules:
  # The targets of the jobs in which Prometheus has seen a Rondo node.
  # The rule reads its own result, so that it remembers a job while all its nodes are down.
  - record: rondo:up
    expr: up and on (job) (rondo_ring_members or last_over_time(rondo:up[1d]))

  # Availability

  - alert: RondoAllNodesDown
    expr: max by (job) (rondo:up) == 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.job }}: no node answers Prometheus."
      manual: docs/troubleshooting.md#a-node-does-not-start

  # min: a node that is cut off sees no quorum, although the other nodes have one.
  - alert: RondoNoQuorum
    expr: >-
      min by (job) (rondo_ring_slots_without_quorum) > 0
      or max by (job) (rondo_partitions_closed_without_quorum) > 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.job }}: some keys lack a majority of their replicas, so commands at QUORUM fail."
      manual: docs/operations.md#check-the-cluster

  - alert: RondoPartitionsClosed
    expr: rondo_partitions_closed > 0
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} cannot open {{ $value }} partitions."
      manual: docs/failures.md#damaged-files

  # "for" is longer than the range, so that a single burst of errors does not fire.
  - alert: RondoKeysUnavailable
    expr: >-
      min by (job) (rondo_ring_slots_without_home) > 0
      or sum by (job) (rate(rondo_operations_unavailable_total[2m])) > 0
    for: 3m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.job }}: clients get UNAVAILABLE, or some keys have no live replica."
      manual: docs/operations.md#check-the-cluster

  - alert: RondoNodeDown
    expr: max by (job) (rondo_ring_members - rondo_ring_members_alive) > 0
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: at least one node is down, or cut off from the other nodes."
      manual: docs/operations.md#check-the-cluster

  - alert: RondoNodeSick
    expr: max by (job, name, cause) (rondo_member_sick) == 1
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: {{ $labels.name }} is sick ({{ $labels.cause }}), and the other nodes avoid it. rondo admin ring status has the next step."
      manual: docs/failures.md#a-sick-node

  - alert: RondoScrapeFailed
    expr: rondo:up == 0 and on (job) max by (job) (rondo:up) == 1
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: {{ $labels.instance }} does not answer Prometheus."
      manual: docs/monitoring.md#scrape-the-nodes

  # Commands

  - alert: RondoTimeouts
    expr: sum by (job) (rate(rondo_operations_timeout_total[5m])) > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: clients keep getting TIMEOUT."
      manual: docs/consistency.md#errors

  - alert: RondoOverloaded
    # The median ignores a short burst. OVERLOADED follows a wait of a minute.
    expr: >
      max by (job) (quantile_over_time(0.5, rondo_admission_wait_seconds[5m])) > 0.1
      or sum by (job) (rate(rondo_operations_overloaded_total[5m])) > 0
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: the cluster cannot keep up with its clients."
      manual: docs/monitoring.md#overload

  - alert: RondoTransactionStuck
    expr: max by (job) (rondo_oldest_transaction_seconds) > 30
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: a transaction has been unfinished for {{ $value | humanizeDuration }}."
      manual: docs/monitoring.md#transactions

  # maxmemory

  # A node that evicts is always at its limit, so that is no reason for an alert.
  - alert: RondoMaxmemoryNear
    expr: >-
      rondo_maxmemory_data_bytes / (rondo_maxmemory_bytes > 0) > 0.9
      and rondo_maxmemory_evicts == 0 and rondo_maxmemory_full == 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: {{ $labels.instance }} has used {{ $value | humanizePercentage }} of maxmemory, and evicts no keys."
      manual: docs/cache.md#what-is-counted

  - alert: RondoMaxmemoryReached
    expr: rondo_maxmemory_full == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.job }}: {{ $labels.instance }} is above maxmemory and cannot evict, so writes return OOM."
      manual: docs/cache.md#what-is-counted

  # Disks

  - alert: RondoDiskNearlyFull
    expr: >-
      rondo_store_disk_free_bytes < rondo_store_disk_bytes / 4 + 2 * rondo_store_disk_reserve_bytes
      unless rondo_store_disk_full == 1
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: {{ $labels.instance }} has only {{ $value | humanize1024 }}B of free disk space."
      manual: docs/failures.md#a-disk-that-is-full

  - alert: RondoDiskFull
    expr: rondo_store_disk_full == 1
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.job }}: {{ $labels.instance }} refuses writes, because its disk is full."
      manual: docs/failures.md#a-disk-that-is-full

  # The node stops after the failure, so the rule has to remember the last scrape.
  - alert: RondoStoreFailed
    expr: max_over_time(rondo_store_failed[10m]) == 1
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.job }}: a write to the disk of {{ $labels.instance }} failed."
      manual: docs/failures.md#a-disk-that-fails

  - alert: RondoDamageFound
    expr: increase(rondo_scrub_found_total[1d]) > 0
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: {{ $labels.instance }} found damaged data on its disk in the last day."
      manual: docs/failures.md#damaged-files

  - alert: RondoDamageNotRepaired
    expr: rondo_scrub_damaged > 0
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.job }}: {{ $labels.instance }} has damaged rows that no other node can supply."
      manual: docs/failures.md#damaged-files

  - alert: RondoKeysLost
    expr: increase(rondo_audit_keys_lost_total[1d]) > 0
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: an audit has restored keys that {{ $labels.instance }} had lost."
      manual: docs/operations.md#audits

  # Tiered storage

  # The mean also catches a tier that answers now and then.
  - alert: RondoTierUnreachable
    expr: count by (job) (avg_over_time(rondo_tier_unreachable[2m]) > 0.5 unless rondo_tier_released == 1)
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.job }}: {{ $value }} of the nodes cannot reach the storage tier."
      manual: docs/tier.md#outages

  - alert: RondoTierStuck
    expr: rondo_tier_stuck == 1 unless avg_over_time(rondo_tier_unreachable[2m]) > 0.5
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: {{ $labels.instance }} cannot upload, recall or delete tables."
      manual: docs/tier.md#watch-the-tier

  - alert: RondoTierOverLimit
    expr: rondo_tier_local_bytes > 1.25 * rondo_tier_local_limit_bytes unless rondo_tier_recalling == 1
    for: 1h
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: {{ $labels.instance }} keeps {{ $value | humanize1024 }}B on its disk, which is more than tier.local-bytes."
      manual: docs/tier.md#choose-the-local-size

  # The outbox

  - alert: RondoOutboxLagging
    expr: max by (job, reader) (rondo_outbox_lag_seconds) > 60
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: the {{ $labels.reader }} is {{ $value | humanizeDuration }} behind."
      manual: docs/feed.md#operation

  - alert: RondoOutboxNearlyFull
    expr: max by (job, reader) (rondo_outbox_bytes / rondo_outbox_max_bytes) > 0.5
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: an outbox of the {{ $labels.reader }} is {{ $value | humanizePercentage }} full."
      manual: docs/feed.md#operation

  # The maximum also catches an outbox that hovers at its limit.
  - alert: RondoOutboxFull
    expr: count by (job, reader) (max_over_time(rondo_outbox_full{reader="feed"}[2m]) == 1)
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.job }}: {{ $value }} of the nodes refuse writes, because the outbox of the {{ $labels.reader }} is full."
      manual: docs/feed.md#operation

  # A node that is cut off misses the uploads of its peers, so the least age counts.
  - alert: RondoRestorableRangeStalled
    expr: min by (job) (rondo_outbox_restorable_age_seconds >= 0) > 180 unless max by (job) (rondo_outbox_range_ended) == 1
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.job }}: the newest restorable time is {{ $value | humanizeDuration }} old."
      manual: docs/backup.md#guarantees-and-limits

  - alert: RondoRestorableRangeEnded
    expr: max by (job) (rondo_outbox_range_ended) == 1
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.job }}: the restorable range has ended, so new writes cannot be restored until the next backup."
      manual: docs/backup.md#restore-to-any-second

  # Replication

  - alert: RondoHintsDropped
    expr: sum by (job) (rate(rondo_core_hints_dropped_total[5m])) > 0
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: a node is missing writes, and will need a repair when it returns."
      manual: docs/failures.md#after-a-long-outage

  - alert: RondoNotPurging
    expr: >-
      sum by (job) (rate(rondo_core_repairs_complete_total[1h])) == 0
      and on (job) rondo_ring_members > 1
      and on (job) rondo_uptime_seconds > 3600
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: deleted keys have not been purged for over an hour."
      manual: docs/operations.md#purging-deleted-keys

  - alert: RondoRingChangeStuck
    expr: >-
      max by (job) (rondo_ring_stage) > 0
      unless sum by (job) (rate(rondo_core_moved_in_bytes_total[5m])) > 0
      or max by (job) (rondo_moves_idle_seconds and rondo_moves_partitions_left > 0) > 60
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: a change of the ring is not making progress."
      manual: docs/operations.md#change-the-ring-manually

  # rondo_clock_refused_ahead_seconds keeps its last value after the clock is corrected, so the rule reads the counter.
  - alert: RondoClockAhead
    expr: sum by (job) (rate(rondo_clock_refused_messages_total[5m])) > 0
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: nodes refuse messages, because their clocks differ."
      manual: docs/consistency.md#clocks

  - alert: RondoClockWrong
    expr: abs(rondo_clock_offset_seconds) > 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }}: the clock differs from the cluster's time."
      manual: docs/consistency.md#clocks

  - alert: RondoClockCorrectionsLow
    expr: min by (job) (rondo_clock_corrections_left) < 32
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: the time can be set back only {{ $value }} more times."
      manual: docs/consistency.md#clocks

  - alert: RondoWritesDiscarded
    expr: sum by (job, keyspace) (increase(rondo_conflict_discarded_writes_total[10m])) > 0
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: last-write-wins discarded concurrent writes in the keyspace {{ $labels.keyspace }}."
      manual: docs/monitoring.md#conflicts

  - alert: RondoSiblingsNotMerged
    expr: sum by (job, keyspace) (rate(rondo_conflict_sibling_writes_total[5m])) > 0
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: writes keep leaving siblings in the keyspace {{ $labels.keyspace }}."
      manual: docs/conflicts.md#siblings

  # Upkeep

  # Short-lived certificates are usually renewed when a third of their lifetime is left, so both rules wait longer than that.
  - alert: RondoCertificateExpiring
    expr: |
      min by (job, use) (rondo_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        unless rondo_certificate_expiry_timestamp_seconds - time() > rondo_certificate_lifetime_seconds / 4)
      unless on (job, use) (rondo_certificate_expiry_timestamp_seconds - time() < 2 * 86400
        unless rondo_certificate_expiry_timestamp_seconds - time() > rondo_certificate_lifetime_seconds / 10)
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: a {{ $labels.use }} certificate expires in {{ $value | humanizeDuration }}."
      manual: docs/security.md#rotate-certificates-and-keys

  - alert: RondoCertificateAlmostExpired
    expr: |
      min by (job, use) (rondo_certificate_expiry_timestamp_seconds - time() < 2 * 86400
        unless rondo_certificate_expiry_timestamp_seconds - time() > rondo_certificate_lifetime_seconds / 10)
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.job }}: a {{ $labels.use }} certificate has expired, or expires within two days."
      manual: docs/security.md#rotate-certificates-and-keys

  # A node that is too old to export rondo_build_info counts as one more version.
  - alert: RondoMixedVersions
    expr: count by (job) (group by (job, version) (rondo_build_info or on (job, instance) rondo_ring_members)) > 1
    for: 6h
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: the nodes have been running different versions for six hours."
      manual: docs/upgrade.md#upgrading

  # For daily backups. RondoBackupMissing covers the time before the first backup. A growing range needs no new backup.
  - alert: RondoBackupTooOld
    expr: |
      min by (job) (abs(time() - (rondo_backup_last_success_timestamp_seconds > 0))) > 26 * 3600
        unless min by (job) (rondo_outbox_restorable_age_seconds >= 0) <= 180
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: the last backup finished {{ $value | humanizeDuration }} ago."
      manual: docs/backup.md#make-a-backup

  # A cluster without backup.to may be a cache that needs no backups.
  - alert: RondoBackupMissing
    expr: max by (job) (rondo_backup_last_success_timestamp_seconds) == 0 and max by (job) (rondo_backup_configured) == 1
    for: 26h
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: backup.to is set, but no backup has ever succeeded."
      manual: docs/backup.md#schedule-backups

  - alert: RondoBackupFailed
    expr: max by (job) (rondo_backup_last_failed) == 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.job }}: the last backup has failed."
      manual: docs/troubleshooting.md#backups
