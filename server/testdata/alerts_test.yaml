# For promtool, see TestAlertsFireWhenTheyShould. Only the series named "bad" may cause an alert.
rule_files: [../../deploy/prometheus/alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="ringraft"}', values: 1+0x120}
      - {series: 'ringraft_replica_fallback_reads_total{instance="bad"}', values: 0+5x120}
      - {series: 'ringraft_replica_fallback_reads_total{instance="election"}', values: 0+0x117 9 9 9}
      - {series: 'ringraft_disk_slow{instance="bad"}', values: 1+0x120}
      - {series: 'ringraft_disk_slow{instance="fast"}', values: 0+0x120}
      - {series: 'ringraft_problems{kind="disk_slow",instance="fast"}', values: 1+0x120}
      # Another node takes over the lead.
      - {series: 'ringraft_queue_oldest_age_seconds{queue="bad",instance="n1"}', values: 0+60x117 stale}
      - {series: 'ringraft_queue_oldest_age_seconds{queue="bad",instance="n2"}', values: _x118 7080+60x2}
      - {series: 'ringraft_queue_oldest_age_seconds{queue="busy"}', values: 30+0x120}
      - {series: 'ringraft_queue_jobs{queue="bad",state="dead"}', values: 1+0x120}
      - {series: 'ringraft_queue_jobs{queue="busy",state="ready"}', values: 999+0x120}
      - {series: 'ringraft_outbox_pending_age_seconds{outbox="bad"}', values: 0+60x120}
      - {series: 'ringraft_outbox_dropped_events{outbox="bad"}', values: 0+0x100 7 0+0x20}
      - {series: 'ringraft_outbox_dropped_events{outbox="long ago"}', values: 7+0x100 stale 7+0x20}
      - {series: 'ringraft_outbox_dead_letters{outbox="bad"}', values: 1+0x120}
      - {series: 'ringraft_sagas_stuck{saga="bad"}', values: 1+0x120}
      - {series: 'ringraft_sagas_stuck{saga="corrected"}', values: 1+0x100 0+0x20}
      - {series: 'ringraft_rule_quota_used_ratio{rule="bad",policy="noeviction"}', values: 0.95+0x120}
      - {series: 'ringraft_rule_quota_used_ratio{rule="roomy",policy="noeviction"}', values: 0.5+0x120}
      - {series: 'ringraft_rule_quota_used_ratio{rule="cache",policy="allkeys-lru"}', values: 1+0x120}
      - {series: 'ringraft_replica_evicted_without_ttl_total{job="bad",group="1"}', values: 1+0x120}
      - {series: 'ringraft_maxmemory_policy_chosen{job="bad"}', values: 0+0x120}
      - {series: 'ringraft_replica_evicted_without_ttl_total{job="roomy",group="1"}', values: 0+0x120}
      - {series: 'ringraft_maxmemory_policy_chosen{job="roomy"}', values: 0+0x120}
      - {series: 'ringraft_replica_evicted_without_ttl_total{job="chosen",group="1"}', values: 0+9x120}
      - {series: 'ringraft_maxmemory_policy_chosen{job="chosen"}', values: 0+0x100 1+0x20}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing"})
        eval_time: 2h
        exp_samples:
          - {labels: '{alertname="RingraftStaleReads",instance="bad"}', value: 1}
          - {labels: '{alertname="RingraftDiskSlow",instance="bad"}', value: 1}
          - {labels: '{alertname="RingraftQueueStalls",queue="bad"}', value: 1}
          - {labels: '{alertname="RingraftDeadJobs",queue="bad"}', value: 1}
          - {labels: '{alertname="RingraftOutboxStalls",outbox="bad"}', value: 1}
          - {labels: '{alertname="RingraftEventsDropped",outbox="bad"}', value: 1}
          - {labels: '{alertname="RingraftDeadLetters",outbox="bad"}', value: 1}
          - {labels: '{alertname="RingraftSagasStuck",saga="bad"}', value: 1}
          - {labels: '{alertname="RingraftRuleNearQuota",rule="bad"}', value: 1}
          - {labels: '{alertname="RingraftEvictsKeysWithoutTTL",job="bad"}', value: 1}
  - interval: 1m
    input_series:
      # No restore point for 10 minutes, then new ones for 10 minutes, then none again.
      - {series: 'ringraft_archive_restore_point_age_seconds{instance="bad"}', values: 0+60x10 30+0x9 90+60x100}
      - {series: 'ringraft_archive_restore_point_timestamp_seconds{instance="bad"}', values: 0+0x10 630+60x9 1170+0x100}
      - {series: 'ringraft_archive_restore_point_age_seconds{instance="restarts"}', values: 5+0x120}
      - {series: 'ringraft_archive_restore_point_timestamp_seconds{instance="restarts"}', values: 0+0x120}
      - {series: 'ringraft_archive_restore_point_age_seconds{instance="cut off"}', values: 0+60x120}
      - {series: 'ringraft_archive_restore_point_timestamp_seconds{instance="cut off"}', values: 0+0x10 1+0x110}
      - {series: 'ringraft_archive_gaps_total{instance="bad"}', values: 0+0x100 1+0x20}
      - {series: 'ringraft_archive_gaps_total{instance="bad start"}', values: _x100 1+0x20}
      - {series: 'process_start_time_seconds{instance="bad start"}', values: _x100 5990+0x20}
      - {series: 'ringraft_archive_gaps_total{instance="long ago"}', values: 0+0x30 1+0x90}
      - {series: 'process_start_time_seconds{instance="long ago"}', values: 0+0x120}
    promql_expr_test:
      - expr: &archive sum by (alertname, instance) (ALERTS{alertstate="firing", alertname=~"RingraftArchive.*"})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="RingraftArchiveBehind"}', value: 1}
      - {expr: *archive, eval_time: 20m, exp_samples: []}
      - expr: *archive
        eval_time: 2h
        exp_samples:
          - {labels: '{alertname="RingraftArchiveBehind"}', value: 1}
          - {labels: '{alertname="RingraftArchiveGap",instance="bad"}', value: 1}
          - {labels: '{alertname="RingraftArchiveGap",instance="bad start"}', value: 1}
  - interval: 1m
    input_series:
      - {series: 'ringraft_requests_total{job="bad",instance="n1"}', values: 0+60000x120}
      - {series: 'ringraft_forwarded_requests_total{job="bad",instance="n1"}', values: 0+60000x120}
      - {series: 'ringraft_cross_group_transactions_total{job="bad",instance="n1"}', values: 0+6000x120}
      - {series: 'ringraft_requests_total{job="bad",instance="n2"}', values: 0+60000x120}
      - {series: 'ringraft_forwarded_requests_total{job="bad",instance="n2"}', values: 0+60000x120}
      - {series: 'ringraft_cross_group_transactions_total{job="bad",instance="n2"}', values: 0+6000x120}
      - {series: 'ringraft_requests_total{job="bad",instance="n3"}', values: 0+60000x120}
      - {series: 'ringraft_forwarded_requests_total{job="bad",instance="n3"}', values: 0+60000x120}
      - {series: 'ringraft_cross_group_transactions_total{job="bad",instance="n3"}', values: 0+6000x120}
      - {series: 'ringraft_requests_total{job="bad",instance="n4"}', values: 0+60000x120}
      - {series: 'ringraft_forwarded_requests_total{job="bad",instance="n4"}', values: 0+60000x120}
      - {series: 'ringraft_cross_group_transactions_total{job="bad",instance="n4"}', values: 0+6000x120}
      - {series: 'ringraft_requests_total{job="small",instance="n1"}', values: 0+600000x120}
      - {series: 'ringraft_forwarded_requests_total{job="small",instance="n1"}', values: 0+600000x120}
      - {series: 'ringraft_cross_group_transactions_total{job="small",instance="n1"}', values: 0+60000x120}
    promql_expr_test:
      - expr: sum without (alertstate, severity) (ALERTS{alertstate="firing",alertname=~"RingraftMany.*"})
        eval_time: 2h
        exp_samples:
          - {labels: '{alertname="RingraftManyForwardedRequests",job="bad"}', value: 1}
          - {labels: '{alertname="RingraftManyCrossGroupTransactions",job="bad"}', value: 1}
  - interval: 1m
    input_series:
      # The nodes are down for five minutes.
      - {series: 'ringraft_group_reset_timestamp_seconds{instance="bad"}', values: 0+0x10 _x5 950+0x100}
    promql_expr_test:
      - {expr: &reset 'sum by (alertname) (ALERTS{alertstate="firing",alertname="RingraftGroupReset"})', eval_time: 9m, exp_samples: []}
      - expr: *reset
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RingraftGroupReset"}', value: 1}
      - {expr: *reset, eval_time: 1h, exp_samples: []}
