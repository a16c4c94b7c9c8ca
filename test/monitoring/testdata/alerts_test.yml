# Stories for promtool test rules. The values of a series are one minute apart.
# Each check lists all alerts that fire at its time, so an alert that fires once for each node fails it.
rule_files: [../../../deploy/monitoring/alerts.yml]
evaluation_interval: 1m

tests:
- name: a node dies and returns, beside a healthy cluster and a dead target that is not Rondo
  interval: 1m
  input_series:
  - {series: 'up{job="a", instance="1"}', values: 1x12}
  - {series: 'up{job="a", instance="2"}', values: 1x12}
  - {series: 'up{job="a", instance="3"}', values: 1 1 0x7 1x2}
  - {series: 'rondo_ring_members{job="a", instance="1"}', values: 3x12}
  - {series: 'rondo_ring_members{job="a", instance="2"}', values: 3x12}
  - {series: 'rondo_ring_members_alive{job="a", instance="1"}', values: 3 3 2x7 3x2}
  - {series: 'rondo_ring_members_alive{job="a", instance="2"}', values: 3 3 2x7 3x2}
  - {series: 'up{job="b", instance="4"}', values: 1x12}
  - {series: 'rondo_ring_members{job="b", instance="4"}', values: 5x12}
  - {series: 'rondo_ring_members_alive{job="b", instance="4"}', values: 5x12}
  - {series: 'up{job="postgres", instance="5"}', values: 0x12}
  promql_expr_test:
  - {eval_time: 3m, expr: &firing 'count without (alertstate, severity) (ALERTS{alertstate="firing"})', exp_samples: []}
  - eval_time: 4m
    expr: *firing
    exp_samples:
    - {value: 1, labels: '{alertname="RondoNodeDown", job="a"}'}
    - {value: 1, labels: '{alertname="RondoScrapeFailed", job="a", instance="3"}'}
  - {eval_time: 10m, expr: *firing, exp_samples: []}

- name: two nodes see a sick node until it recovers, and in cluster b a cleanup stalls
  interval: 1m
  input_series:
  - {series: 'rondo_member_sick{job="a", instance="1", name="db1", cause="healthy"}', values: 0x20}
  - {series: 'rondo_member_sick{job="a", instance="1", name="db3", cause="disk-slow"}', values: 1x4 stale}
  - {series: 'rondo_member_sick{job="a", instance="2", name="db3", cause="disk-slow"}', values: 1x4 stale}
  - {series: 'rondo_moves_idle_seconds{job="a", instance="1"}', values: 0+60x20}
  - {series: 'rondo_moves_partitions_left{job="a", instance="1"}', values: 0x20}
  - {series: 'rondo_moves_idle_seconds{job="b", instance="3"}', values: 0+60x20}
  - {series: 'rondo_moves_partitions_left{job="b", instance="3"}', values: 2x20}
  promql_expr_test:
  - {eval_time: 1m, expr: *firing, exp_samples: []}
  - {eval_time: 3m, expr: *firing, exp_samples: [{value: 1, labels: '{alertname="RondoNodeSick", job="a", name="db3", cause="disk-slow"}'}]}
  - {eval_time: 20m, expr: *firing, exp_samples: [{value: 1, labels: '{alertname="RondoRingChangeStuck", job="b"}'}]}

- name: a standalone node stays dead for longer than a day
  interval: 1m
  input_series:
  - {series: 'up{job="a", instance="1"}', values: 1 0x1500}
  - {series: 'rondo_ring_members{job="a", instance="1"}', values: 1 stale}
  promql_expr_test:
  - {eval_time: 25h, expr: *firing, exp_samples: [{value: 1, labels: '{alertname="RondoAllNodesDown", job="a"}'}]}

- name: cluster a has no quorum, and in cluster b only a node that is cut off sees none
  interval: 1m
  input_series:
  - {series: 'rondo_ring_slots_without_quorum{job="a", instance="1"}', values: 4096x5}
  - {series: 'rondo_ring_slots_without_quorum{job="a", instance="2"}', values: 4096x5}
  - {series: 'rondo_ring_slots_without_home{job="a", instance="1"}', values: 16x5}
  - {series: 'rondo_ring_slots_without_home{job="a", instance="2"}', values: 16x5}
  - {series: 'rondo_ring_slots_without_quorum{job="b", instance="3"}', values: 0x5}
  - {series: 'rondo_ring_slots_without_quorum{job="b", instance="4"}', values: 16384x5}
  - {series: 'rondo_ring_slots_without_home{job="b", instance="3"}', values: 0x5}
  - {series: 'rondo_ring_slots_without_home{job="b", instance="4"}', values: 6000x5}
  promql_expr_test:
  - eval_time: 5m
    expr: *firing
    exp_samples:
    - {value: 1, labels: '{alertname="RondoNoQuorum", job="a"}'}
    - {value: 1, labels: '{alertname="RondoKeysUnavailable", job="a"}'}

- name: closed partitions have no quorum in cluster a, and still have one in cluster b
  interval: 1m
  input_series:
  - {series: 'rondo_ring_slots_without_quorum{job="a", instance="1"}', values: 0x5}
  - {series: 'rondo_partitions_closed{job="a", instance="1"}', values: 3x5}
  - {series: 'rondo_partitions_closed_without_quorum{job="a", instance="1"}', values: 3x5}
  - {series: 'rondo_partitions_closed_without_quorum{job="a", instance="2"}', values: 0x5}
  - {series: 'rondo_partitions_closed{job="b", instance="3"}', values: 3x5}
  - {series: 'rondo_partitions_closed_without_quorum{job="b", instance="3"}', values: 0x5}
  promql_expr_test:
  - eval_time: 5m
    expr: *firing
    exp_samples:
    - {value: 1, labels: '{alertname="RondoNoQuorum", job="a"}'}
    - {value: 1, labels: '{alertname="RondoPartitionsClosed", job="a", instance="1"}'}
    - {value: 1, labels: '{alertname="RondoPartitionsClosed", job="b", instance="3"}'}

- name: errors keep coming in cluster a, and come once in cluster b
  interval: 1m
  input_series:
  - {series: 'rondo_operations_unavailable_total{job="a", instance="1", kind="read"}', values: 0+9x15}
  - {series: 'rondo_operations_unavailable_total{job="a", instance="2", kind="write"}', values: 0+9x15}
  - {series: 'rondo_operations_timeout_total{job="a", instance="1"}', values: 0+9x15}
  - {series: 'rondo_operations_timeout_total{job="a", instance="2"}', values: 0+9x15}
  - {series: 'rondo_operations_overloaded_total{job="a", instance="1"}', values: 0+9x15}
  - {series: 'rondo_operations_overloaded_total{job="a", instance="2"}', values: 0+9x15}
  - {series: 'rondo_oldest_transaction_seconds{job="a", instance="1"}', values: 0+60x15}
  - {series: 'rondo_oldest_transaction_seconds{job="a", instance="2"}', values: 0+60x15}
  - {series: 'rondo_operations_unavailable_total{job="b", instance="3"}', values: 0x10 9x4}
  - {series: 'rondo_operations_timeout_total{job="b", instance="3"}', values: 0x10 9x4}
  - {series: 'rondo_oldest_transaction_seconds{job="b", instance="3"}', values: 1x15}
  promql_expr_test:
  - eval_time: 14m
    expr: *firing
    exp_samples:
    - {value: 1, labels: '{alertname="RondoKeysUnavailable", job="a"}'}
    - {value: 1, labels: '{alertname="RondoTimeouts", job="a"}'}
    - {value: 1, labels: '{alertname="RondoOverloaded", job="a"}'}
    - {value: 1, labels: '{alertname="RondoTransactionStuck", job="a"}'}
  alert_rule_test:
  - eval_time: 14m
    alertname: RondoTransactionStuck
    exp_alerts:
    - exp_labels: {job: a, severity: warning}
      exp_annotations: {summary: "a: a transaction has been unfinished for 14m 0s.", manual: docs/monitoring.md#transactions}

- name: commands wait for ten minutes in cluster a, in a burst in cluster b, and briefly in cluster c
  interval: 1m
  input_series:
  - {series: 'rondo_admission_wait_seconds{job="a", instance="1"}', values: 0x4 3x4 0 3x3 0x5}
  - {series: 'rondo_admission_wait_seconds{job="a", instance="2"}', values: 0x4 2x4 0 2x3 0x5}
  - {series: 'rondo_admission_wait_seconds{job="b", instance="3"}', values: 0x8 20 20 0x9}
  - {series: 'rondo_admission_wait_seconds{job="c", instance="4"}', values: 0.02x20}
  promql_expr_test:
  - {eval_time: 7m, expr: *firing, exp_samples: []}
  - eval_time: 12m
    expr: *firing
    exp_samples:
    - {value: 1, labels: '{alertname="RondoOverloaded", job="a"}'}
  - {eval_time: 19m, expr: *firing, exp_samples: []}

- name: nodes are at 80 %, 95 % and 101 % of maxmemory, one evicts, and one has no limit
  interval: 1m
  input_series:
  - {series: 'rondo_maxmemory_data_bytes{job="a", instance="1"}', values: 80x10}
  - {series: 'rondo_maxmemory_bytes{job="a", instance="1"}', values: 100x10}
  - {series: 'rondo_maxmemory_evicts{job="a", instance="1"}', values: 0x10}
  - {series: 'rondo_maxmemory_full{job="a", instance="1"}', values: 0x10}
  - {series: 'rondo_maxmemory_data_bytes{job="a", instance="2"}', values: 95x10}
  - {series: 'rondo_maxmemory_bytes{job="a", instance="2"}', values: 100x10}
  - {series: 'rondo_maxmemory_evicts{job="a", instance="2"}', values: 0x10}
  - {series: 'rondo_maxmemory_full{job="a", instance="2"}', values: 0x10}
  - {series: 'rondo_maxmemory_data_bytes{job="a", instance="3"}', values: 101x10}
  - {series: 'rondo_maxmemory_bytes{job="a", instance="3"}', values: 100x10}
  - {series: 'rondo_maxmemory_evicts{job="a", instance="3"}', values: 0x10}
  - {series: 'rondo_maxmemory_full{job="a", instance="3"}', values: 1x10}
  - {series: 'rondo_maxmemory_data_bytes{job="a", instance="4"}', values: 101x10}
  - {series: 'rondo_maxmemory_bytes{job="a", instance="4"}', values: 100x10}
  - {series: 'rondo_maxmemory_evicts{job="a", instance="4"}', values: 1x10}
  - {series: 'rondo_maxmemory_full{job="a", instance="4"}', values: 0x10}
  - {series: 'rondo_maxmemory_data_bytes{job="a", instance="5"}', values: 500x10}
  - {series: 'rondo_maxmemory_bytes{job="a", instance="5"}', values: 0x10}
  - {series: 'rondo_maxmemory_evicts{job="a", instance="5"}', values: 0x10}
  - {series: 'rondo_maxmemory_full{job="a", instance="5"}', values: 0x10}
  promql_expr_test:
  - eval_time: 10m
    expr: *firing
    exp_samples:
    - {value: 1, labels: '{alertname="RondoMaxmemoryNear", job="a", instance="2"}'}
    - {value: 1, labels: '{alertname="RondoMaxmemoryReached", job="a", instance="3"}'}

- name: disks of 100 GiB are 70 % full, 85 % full and full
  interval: 1m
  input_series:
  - {series: 'rondo_store_disk_bytes{job="a", instance="1"}', values: 75161927680x10}
  - {series: 'rondo_store_disk_bytes{job="a", instance="2"}', values: 91268055040x10}
  - {series: 'rondo_store_disk_bytes{job="a", instance="3"}', values: 107374182400x10}
  - {series: 'rondo_store_disk_free_bytes{job="a", instance="1"}', values: 32212254720x10}
  - {series: 'rondo_store_disk_free_bytes{job="a", instance="2"}', values: 16106127360x10}
  - {series: 'rondo_store_disk_free_bytes{job="a", instance="3"}', values: 0x10}
  - {series: 'rondo_store_disk_reserve_bytes{job="a", instance="1"}', values: 1073741824x10}
  - {series: 'rondo_store_disk_reserve_bytes{job="a", instance="2"}', values: 1073741824x10}
  - {series: 'rondo_store_disk_reserve_bytes{job="a", instance="3"}', values: 1073741824x10}
  - {series: 'rondo_store_disk_full{job="a", instance="2"}', values: 0x10}
  - {series: 'rondo_store_disk_full{job="a", instance="3"}', values: 1x10}
  promql_expr_test:
  - eval_time: 10m
    expr: *firing
    exp_samples:
    - {value: 1, labels: '{alertname="RondoDiskNearlyFull", job="a", instance="2"}'}
    - {value: 1, labels: '{alertname="RondoDiskFull", job="a", instance="3"}'}
  alert_rule_test:
  - eval_time: 10m
    alertname: RondoDiskNearlyFull
    exp_alerts:
    - exp_labels: {job: a, instance: "2", severity: warning}
      exp_annotations: {summary: "a: 2 has only 15GiB of free disk space.", manual: docs/failures.md#a-disk-that-is-full}

- name: one store fails and its node stops, and another store has damage
  interval: 1m
  input_series:
  - {series: 'rondo_store_failed{job="a", instance="1"}', values: 0 1 stale}
  - {series: 'rondo_store_failed{job="a", instance="2"}', values: 0x8}
  - {series: 'rondo_scrub_found_total{job="a", instance="2"}', values: 0 2x7}
  - {series: 'rondo_audit_keys_lost_total{job="a", instance="2"}', values: 0 1x7}
  - {series: 'rondo_scrub_damaged{job="a", instance="2"}', values: 0 2x7}
  promql_expr_test:
  - eval_time: 8m
    expr: *firing
    exp_samples:
    - {value: 1, labels: '{alertname="RondoStoreFailed", job="a", instance="1"}'}
    - {value: 1, labels: '{alertname="RondoKeysLost", job="a", instance="2"}'}
    - {value: 1, labels: '{alertname="RondoDamageFound", job="a", instance="2"}'}
    - {value: 1, labels: '{alertname="RondoDamageNotRepaired", job="a", instance="2"}'}

- name: the tier of cluster a is down, and in cluster b one node cannot upload and one node has recalled its data
  interval: 1m
  input_series:
  - {series: 'rondo_tier_unreachable{job="a", instance="1"}', values: 1x61}
  - {series: 'rondo_tier_unreachable{job="a", instance="2"}', values: 1x61}
  - {series: 'rondo_tier_stuck{job="a", instance="1"}', values: 1x61}
  - {series: 'rondo_tier_unreachable{job="b", instance="3"}', values: 0x61}
  - {series: 'rondo_tier_stuck{job="b", instance="3"}', values: 1x61}
  - {series: 'rondo_tier_local_bytes{job="b", instance="3"}', values: 200x61}
  - {series: 'rondo_tier_local_limit_bytes{job="b", instance="3"}', values: 100x61}
  - {series: 'rondo_tier_unreachable{job="b", instance="4"}', values: 1x61}
  - {series: 'rondo_tier_local_bytes{job="b", instance="4"}', values: 900x61}
  - {series: 'rondo_tier_local_limit_bytes{job="b", instance="4"}', values: 100x61}
  - {series: 'rondo_tier_recalling{job="b", instance="4"}', values: 1x61}
  - {series: 'rondo_tier_released{job="b", instance="4"}', values: 1x61}
  promql_expr_test:
  - eval_time: 61m
    expr: *firing
    exp_samples:
    - {value: 1, labels: '{alertname="RondoTierUnreachable", job="a"}'}
    - {value: 1, labels: '{alertname="RondoTierStuck", job="b", instance="3"}'}
    - {value: 1, labels: '{alertname="RondoTierOverLimit", job="b", instance="3"}'}

- name: the feed of cluster a is stuck, that of cluster b is too slow for its writes, and that of cluster c has a failover
  interval: 1m
  input_series:
  - {series: 'rondo_outbox_lag_seconds{job="a", instance="1", reader="feed"}', values: 0+60x6}
  - {series: 'rondo_outbox_bytes{job="a", instance="1", reader="feed"}', values: 0+12x6}
  - {series: 'rondo_outbox_full{job="a", instance="1", reader="feed"}', values: 0x6}
  - {series: 'rondo_outbox_max_bytes{job="a", instance="1", reader="feed"}', values: 100x6}
  - {series: 'rondo_outbox_lag_seconds{job="a", instance="2", reader="feed"}', values: 0+60x6}
  - {series: 'rondo_outbox_bytes{job="a", instance="2", reader="feed"}', values: 0+12x6}
  - {series: 'rondo_outbox_full{job="a", instance="2", reader="feed"}', values: 0x6}
  - {series: 'rondo_outbox_max_bytes{job="a", instance="2", reader="feed"}', values: 100x6}
  - {series: 'rondo_outbox_lag_seconds{job="b", instance="3", reader="feed"}', values: 20x6}
  - {series: 'rondo_outbox_bytes{job="b", instance="3", reader="feed"}', values: 99x6}
  - {series: 'rondo_outbox_full{job="b", instance="3", reader="feed"}', values: 0 1 0 1 0 1 0}
  - {series: 'rondo_outbox_max_bytes{job="b", instance="3", reader="feed"}', values: 100x6}
  - {series: 'rondo_outbox_lag_seconds{job="c", instance="4", reader="feed"}', values: 0 0 0 0 0 0 70}
  - {series: 'rondo_outbox_bytes{job="c", instance="4", reader="feed"}', values: 1x6}
  - {series: 'rondo_outbox_full{job="c", instance="4", reader="feed"}', values: 0x6}
  - {series: 'rondo_outbox_max_bytes{job="c", instance="4", reader="feed"}', values: 100x6}
  promql_expr_test:
  - eval_time: 6m
    expr: *firing
    exp_samples:
    - {value: 1, labels: '{alertname="RondoOutboxLagging", job="a", reader="feed"}'}
    - {value: 1, labels: '{alertname="RondoOutboxNearlyFull", job="a", reader="feed"}'}
    - {value: 1, labels: '{alertname="RondoOutboxNearlyFull", job="b", reader="feed"}'}
    - {value: 1, labels: '{alertname="RondoOutboxFull", job="b", reader="feed"}'}

- name: the range of cluster a has stalled, a node of cluster b is cut off, and the range of cluster c has ended
  interval: 1m
  input_series:
  - {series: 'rondo_outbox_restorable_age_seconds{job="a", instance="1", reader="archive"}', values: 10+60x6}
  - {series: 'rondo_outbox_restorable_age_seconds{job="a", instance="2", reader="archive"}', values: -1x6}
  - {series: 'rondo_outbox_restorable_age_seconds{job="b", instance="3", reader="archive"}', values: 10+60x6}
  - {series: 'rondo_outbox_restorable_age_seconds{job="b", instance="4", reader="archive"}', values: 20x6}
  - {series: 'rondo_outbox_restorable_age_seconds{job="c", instance="5", reader="archive"}', values: 10+60x6}
  - {series: 'rondo_outbox_range_ended{job="c", instance="5", reader="archive"}', values: 1x6}
  promql_expr_test:
  - eval_time: 6m
    expr: *firing
    exp_samples:
    - {value: 1, labels: '{alertname="RondoRestorableRangeStalled", job="a"}'}
    - {value: 1, labels: '{alertname="RondoRestorableRangeEnded", job="c"}'}

- name: the archives have overflowed, and only cluster b has made a new backup
  interval: 1m
  input_series:
  - {series: 'rondo_outbox_range_ended{job="a", instance="1", reader="archive"}', values: 0 1x5}
  - {series: 'rondo_outbox_full{job="a", instance="1", reader="archive"}', values: 0 1x5}
  - {series: 'rondo_outbox_range_ended{job="b", instance="2", reader="archive"}', values: 0 1 1 1 1 0 0}
  promql_expr_test:
  - eval_time: 6m
    expr: *firing
    exp_samples:
    - {value: 1, labels: '{alertname="RondoRestorableRangeEnded", job="a"}'}

- name: cluster a has a long outage, one node of cluster b still purges, and a standalone node needs no repair
  interval: 1m
  input_series:
  - {series: 'rondo_core_hints_dropped_total{job="a", instance="1"}', values: 0+5x80}
  - {series: 'rondo_core_hints_dropped_total{job="a", instance="2"}', values: 0+5x80}
  - {series: 'rondo_core_repairs_complete_total{job="a", instance="1"}', values: 7x80}
  - {series: 'rondo_core_repairs_complete_total{job="a", instance="2"}', values: 7x80}
  - {series: 'rondo_core_repairs_complete_total{job="b", instance="3"}', values: 0x80}
  - {series: 'rondo_core_repairs_complete_total{job="b", instance="4"}', values: 0+1x80}
  - {series: 'rondo_core_repairs_complete_total{job="c", instance="5"}', values: 0x80}
  - {series: 'rondo_ring_members{job="a", instance="1"}', values: 3x80}
  - {series: 'rondo_ring_members{job="b", instance="3"}', values: 3x80}
  - {series: 'rondo_ring_members{job="c", instance="5"}', values: 1x80}
  - {series: 'rondo_uptime_seconds{job="a", instance="1"}', values: 0+60x80}
  - {series: 'rondo_uptime_seconds{job="b", instance="3"}', values: 0+60x80}
  - {series: 'rondo_uptime_seconds{job="c", instance="5"}', values: 0+60x80}
  promql_expr_test:
  - {eval_time: 60m, expr: *firing, exp_samples: [{value: 1, labels: '{alertname="RondoHintsDropped", job="a"}'}]}
  - eval_time: 80m
    expr: *firing
    exp_samples:
    - {value: 1, labels: '{alertname="RondoHintsDropped", job="a"}'}
    - {value: 1, labels: '{alertname="RondoNotPurging", job="a"}'}

- name: the ring change of cluster a stands still, and that of cluster b copies
  interval: 1m
  input_series:
  - {series: 'rondo_ring_stage{job="a", instance="1"}', values: 1x20}
  - {series: 'rondo_ring_stage{job="a", instance="2"}', values: 1x20}
  - {series: 'rondo_core_moved_in_bytes_total{job="a", instance="2"}', values: 500x20}
  - {series: 'rondo_ring_stage{job="b", instance="3"}', values: 1x20}
  - {series: 'rondo_core_moved_in_bytes_total{job="b", instance="4"}', values: 0+500x20}
  promql_expr_test:
  - {eval_time: 20m, expr: *firing, exp_samples: [{value: 1, labels: '{alertname="RondoRingChangeStuck", job="a"}'}]}

- name: a fast clock is corrected
  interval: 1m
  input_series:
  - {series: 'rondo_clock_refused_messages_total{job="a", instance="1", node="f"}', values: 0 10 20x10}
  - {series: 'rondo_clock_refused_messages_total{job="a", instance="2", node="f"}', values: 0 10 20x10}
  - {series: 'rondo_clock_refused_ahead_seconds{job="a", instance="1", node="f"}', values: 0 9x11}
  promql_expr_test:
  - {eval_time: 2m, expr: *firing, exp_samples: [{value: 1, labels: '{alertname="RondoClockAhead", job="a"}'}]}
  - {eval_time: 10m, expr: *firing, exp_samples: []}

- name: one clock is slow for ten minutes, and another is fast for a moment
  interval: 1m
  input_series:
  - {series: 'rondo_clock_offset_seconds{job="a", instance="1"}', values: -60x10 0x5}
  - {series: 'rondo_clock_offset_seconds{job="a", instance="2"}', values: 0.1x6 600 0x8}
  promql_expr_test:
  - {eval_time: 7m, expr: *firing, exp_samples: [{value: 1, labels: '{alertname="RondoClockWrong", job="a", instance="1"}'}]}
  - {eval_time: 13m, expr: *firing, exp_samples: []}

- name: a time server keeps flapping
  interval: 1m
  input_series:
  - {series: 'rondo_clock_corrections_left{job="a", instance="1"}', values: 63-4x10}
  promql_expr_test:
  - {eval_time: 2m, expr: *firing, exp_samples: []}
  - {eval_time: 10m, expr: *firing, exp_samples: [{value: 1, labels: '{alertname="RondoClockCorrectionsLow", job="a"}'}]}

- name: two replicas count the same conflicts
  interval: 1m
  input_series:
  - {series: 'rondo_conflict_discarded_writes_total{job="a", instance="1", keyspace="user:"}', values: 0+1x35}
  - {series: 'rondo_conflict_discarded_writes_total{job="a", instance="2", keyspace="user:"}', values: 0+1x35}
  - {series: 'rondo_conflict_sibling_writes_total{job="a", instance="1", keyspace="cart:"}', values: 0+1x35}
  - {series: 'rondo_conflict_sibling_writes_total{job="a", instance="2", keyspace="cart:"}', values: 0+1x35}
  - {series: 'rondo_conflict_sibling_writes_total{job="b", instance="3", keyspace="cart:"}', values: 0x30 1x4}
  promql_expr_test:
  - eval_time: 35m
    expr: *firing
    exp_samples:
    - {value: 1, labels: '{alertname="RondoWritesDiscarded", job="a", keyspace="user:"}'}
    - {value: 1, labels: '{alertname="RondoSiblingsNotMerged", job="a", keyspace="cart:"}'}

- name: certificates expire in 10 days, in a day and in 15 days, and one has expired
  interval: 1m
  input_series:
  - {series: 'rondo_certificate_expiry_timestamp_seconds{job="a", instance="1", use="peer"}', values: 864300x5}
  - {series: 'rondo_certificate_expiry_timestamp_seconds{job="a", instance="2", use="peer"}', values: 864900x5}
  - {series: 'rondo_certificate_expiry_timestamp_seconds{job="a", instance="1", use="client"}', values: 86400x5}
  - {series: 'rondo_certificate_expiry_timestamp_seconds{job="a", instance="1", use="peer-ca"}', values: 1296000x5}
  - {series: 'rondo_certificate_expiry_timestamp_seconds{job="b", instance="3", use="peer"}', values: 60x5}
  promql_expr_test:
  - eval_time: 5m
    expr: *firing
    exp_samples:
    - {value: 1, labels: '{alertname="RondoCertificateExpiring", job="a", use="peer"}'}
    - {value: 1, labels: '{alertname="RondoCertificateAlmostExpired", job="a", use="client"}'}
    - {value: 1, labels: '{alertname="RondoCertificateAlmostExpired", job="b", use="peer"}'}
  alert_rule_test:
  - eval_time: 5m
    alertname: RondoCertificateExpiring
    exp_alerts:
    - exp_labels: {job: a, use: peer, severity: warning}
      exp_annotations: {summary: "a: a peer certificate expires in 10d 0h 0m 0s.", manual: docs/security.md#rotate-certificates-and-keys}

- name: cluster a has two versions, cluster b has a node without rondo_build_info, and cluster c has one version
  interval: 1m
  input_series:
  - {series: 'rondo_build_info{job="a", instance="1", version="1"}', values: 1x360}
  - {series: 'rondo_build_info{job="a", instance="2", version="2"}', values: 1x360}
  - {series: 'rondo_build_info{job="b", instance="3", version="2"}', values: 1x360}
  - {series: 'rondo_ring_members{job="b", instance="4"}', values: 2x360}
  - {series: 'rondo_build_info{job="c", instance="5", version="3", node="5"}', values: 1x360}
  - {series: 'rondo_build_info{job="c", instance="6", version="3", node="6"}', values: 1x360}
  - {series: 'rondo_ring_members{job="c", instance="6"}', values: 2x360}
  promql_expr_test:
  - {eval_time: 5h, expr: *firing, exp_samples: []}
  - eval_time: 6h
    expr: *firing
    exp_samples:
    - {value: 1, labels: '{alertname="RondoMixedVersions", job="a"}'}
    - {value: 1, labels: '{alertname="RondoMixedVersions", job="b"}'}

- name: cluster a misses a backup, another node made the next backup of cluster b, and cluster c makes none
  interval: 1m
  input_series:
  - {series: 'rondo_backup_last_success_timestamp_seconds{job="a", instance="1"}', values: 60x1630}
  - {series: 'rondo_backup_last_success_timestamp_seconds{job="a", instance="2"}', values: 60x1630}
  - {series: 'rondo_backup_last_success_timestamp_seconds{job="a", instance="fast clock"}', values: 9000000x1630}
  - {series: 'rondo_backup_last_success_timestamp_seconds{job="b", instance="3"}', values: 60x1630}
  - {series: 'rondo_backup_last_success_timestamp_seconds{job="b", instance="4"}', values: 0x1440 86460x189}
  - {series: 'rondo_backup_last_success_timestamp_seconds{job="c", instance="5"}', values: 0x1630}
  promql_expr_test:
  - {eval_time: 25h, expr: *firing, exp_samples: []}
  - {eval_time: 27h, expr: *firing, exp_samples: [{value: 1, labels: '{alertname="RondoBackupTooOld", job="a"}'}]}

- name: the range of cluster a grows from an old backup, and cluster b has no restorable time
  interval: 1m
  input_series:
  - {series: 'rondo_backup_last_success_timestamp_seconds{job="a", instance="1"}', values: 60x1630}
  - {series: 'rondo_outbox_restorable_age_seconds{job="a", instance="1", reader="archive"}', values: 20x1630}
  - {series: 'rondo_backup_last_success_timestamp_seconds{job="b", instance="2"}', values: 60x1630}
  - {series: 'rondo_outbox_restorable_age_seconds{job="b", instance="2", reader="archive"}', values: -1x1630}
  promql_expr_test:
  - {eval_time: 27h, expr: *firing, exp_samples: [{value: 1, labels: '{alertname="RondoBackupTooOld", job="b"}'}]}

- name: cluster a never makes a backup, the only backup of cluster b fails, and cluster c succeeds at the second try
  interval: 1m
  input_series:
  - {series: 'rondo_backup_configured{job="a", instance="1"}', values: 1x1630}
  - {series: 'rondo_backup_last_success_timestamp_seconds{job="a", instance="1"}', values: 0x1630}
  - {series: 'rondo_backup_configured{job="b", instance="2"}', values: 0x1630}
  - {series: 'rondo_backup_last_success_timestamp_seconds{job="b", instance="2"}', values: 0x1630}
  - {series: 'rondo_backup_last_failed{job="b", instance="2"}', values: 1x1630}
  - {series: 'rondo_backup_configured{job="c", instance="3"}', values: 1x1630}
  - {series: 'rondo_backup_last_success_timestamp_seconds{job="c", instance="3"}', values: 0x1440 86460x189}
  - {series: 'rondo_backup_last_failed{job="c", instance="3"}', values: 1x1440 0x189}
  promql_expr_test:
  - {eval_time: 25h, expr: *firing, exp_samples: [{value: 1, labels: '{alertname="RondoBackupFailed", job="b"}'}]}
  - eval_time: 27h
    expr: *firing
    exp_samples:
    - {value: 1, labels: '{alertname="RondoBackupMissing", job="a"}'}
    - {value: 1, labels: '{alertname="RondoBackupFailed", job="b"}'}

- name: a certificate that lives for two hours is not renewed
  interval: 1m
  input_series:
  - {series: 'rondo_certificate_expiry_timestamp_seconds{job="a", instance="1", use="peer"}', values: 7200x120}
  - {series: 'rondo_certificate_lifetime_seconds{job="a", instance="1", use="peer"}', values: 7200x120}
  promql_expr_test:
  - {eval_time: 89m, expr: *firing, exp_samples: []}
  - {eval_time: 100m, expr: *firing, exp_samples: [{value: 1, labels: '{alertname="RondoCertificateExpiring", job="a", use="peer"}'}]}
  - {eval_time: 110m, expr: *firing, exp_samples: [{value: 1, labels: '{alertname="RondoCertificateAlmostExpired", job="a", use="peer"}'}]}
