# Usual alerts for Redis, on the metrics of redis_exporter. Their windows are seconds instead of minutes.
groups:
  - name: redis
    rules:
      - alert: Down
        expr: redis_up == 0
      - alert: Restarted
        expr: resets(redis_uptime_in_seconds[10s]) > 0
      - alert: MissingMaster
        expr: absent(redis_instance_info{role="master"})
      - alert: MissingReplica
        expr: redis_connected_slaves < 2 and on (instance) redis_instance_info{role="master"}
      - alert: LinkDown
        expr: redis_master_link_up == 0
      - alert: Syncing
        expr: redis_master_sync_in_progress == 1
      - alert: ReplicaLags
        expr: redis_connected_slave_lag_seconds >= 1
      - alert: WritesToDiskFail
        expr: redis_aof_last_write_status == 0
      - alert: MemoryNearlyFull
        expr: redis_memory_used_bytes / (redis_memory_max_bytes > 0) > 0.9
      - alert: Evicting
        expr: increase(redis_evicted_keys_total[3s]) > 0
      - alert: BlockedClients
        expr: redis_blocked_clients > 0
      - alert: SlowCommand
        expr: redis_last_slow_execution_duration_seconds > 0.2
