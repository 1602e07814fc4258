# Alerts for Ringraft. Prometheus must scrape the --admin port of each node, as the job ringraft.
#
# severity critical: a group takes no writes, or soon will not. Wake somebody.
# severity warning: all requests are served, but somebody must do something within a day.
groups:
  - name: ringraft-problems
    # These are the problems that `ringraft cluster status` shows. It also names the nodes and groups.
    rules:
      - alert: RingraftNotFormed
        expr: max(ringraft_problems{kind="unformed"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: A new cluster has not formed
          description: A node is waiting for others to form the cluster. Find the one that is down, start it, and check --init.
      - alert: RingraftNoMajority
        expr: max(ringraft_problems{kind="no_majority"}) > 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: A group has no majority and takes no writes
          description: Most nodes of a group do not answer; start them again. If they run, `ringraft cluster network` shows the broken links. `ringraft cluster health` says what to do.
      - alert: RingraftNoLeader
        expr: max(ringraft_problems{kind="no_leader"}) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: A group has no leader and takes no writes
          description: Normally, an election takes a second; if it lasts, read the logs of the group's nodes.
      - alert: RingraftNoCopyInMemory
        expr: max(ringraft_problems{kind="none_in_memory"}) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: Only a witness or cold replica has a group's newest writes, so the group takes no writes
          description: No write is lost, but writes pause until the data nodes have loaded the data; keep all nodes running.
      - alert: RingraftNoSpace
        expr: max(ringraft_problems{kind="no_space"}) > 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: A group takes no writes, because the disks of its nodes are full
          description: Find the full disks, free space there, or lower --min-free.
      - alert: RingraftWritesFail
        expr: max(ringraft_problems{kind="writes_fail"}) > 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: A group takes no writes, because too few of its replicas store them
          description: Run `ringraft cluster status`, check the disk and the log of the nodes that it names, and start the nodes that are down.
      - alert: RingraftQuarantine
        expr: max(ringraft_problems{kind="quarantine"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A replica is in quarantine
          description: Its group has one replica less, so keep the other nodes running. The log of the node says why. The cluster replaces the replica by itself if another node has room.
      - alert: RingraftLostWrites
        expr: max(ringraft_problems{kind="lost_writes"}) > 0
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: Acknowledged writes were lost through an old copy of a disk
          description: The writes are not applied, but their entries are in the folder lost-writes on the node that cluster status names; review them, then remove the folder.
      - alert: RingraftGroupReset
        # A power cut also stops the scrapes, so the counter's increase could be missed.
        expr: time() - max(ringraft_group_reset_timestamp_seconds > 0) < 1800
        for: 15s
        labels: {severity: warning}
        annotations:
          summary: A group was reset {{ $value | humanizeDuration }} ago, and has lost its keys
          description: Most of its nodes have lost their power together. Expect more misses for a while. `ringraft cluster events` names the group. With an archive, `ringraft undo` can bring the keys back.
      - alert: RingraftDataLost
        expr: max(ringraft_problems{kind="data_lost"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The data of a node is lost and not copied yet
          description: Keep the other nodes running, because other nodes copy it from the remaining replicas; if there are too few nodes, add one.
      - alert: RingraftFewCopies
        expr: max(ringraft_problems{kind="few_copies"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A group has fewer replicas than it should have
          description: The cluster adds replicas by itself, so stop no node until they are copied; if there are too few nodes, add some, or lower the setting replicas.
      - alert: RingraftOneCopyInMemory
        expr: max(ringraft_problems{kind="one_in_memory"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A group has only one copy in memory
          description: Another failure would stop it, so stop no node until another copy has loaded; start the data nodes that are down, or add one.
      - alert: RingraftReplicaNotWoken
        expr: max(ringraft_problems{kind="not_woken"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: A cold replica should be in memory, and is not
          description: Look at `ringraft cluster status`, and wait while the replica is waking; if it stays cold, read the node's log, and check its --memory.
      - alert: RingraftMajorityOnOneMachine
        expr: max(ringraft_problems{kind="shared_machine"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The loss of one machine would stop a group
          description: Find its nodes with `ringraft cluster health`, and move one of these nodes to another machine, or add a node on one; if other machines only lack room, lower max-bytes.
      - alert: RingraftNodeStopping
        expr: max(ringraft_problems{kind="stopping"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Nodes take long to stop
          description: Read their logs, and stop no other node until they are back.
      - alert: RingraftDiskFails
        expr: max(ringraft_problems{kind="disk_fails"}) > 0
        for: 15s
        labels: {severity: warning}
        annotations:
          summary: A node cannot write to its disk
          description: Look at the system log of the node, and check the disk. Replace the node if it is broken.
      - alert: RingraftSnapshotDamaged
        expr: max(ringraft_problems{kind="snapshot_damaged"}) > 0
        for: 5s
        labels: {severity: warning}
        annotations:
          summary: A snapshot is damaged
          description: The node cannot restart from it, so it is being written anew; stop no node, and check the disk.
      - alert: RingraftDiskFull
        expr: max(ringraft_problems{kind="disk_full"}) > 0
        for: 15s
        labels: {severity: warning}
        annotations:
          summary: The disk of a node is full
          description: Other nodes still take writes. Look at the disk of --data, free space there, or lower --min-free.
      - alert: RingraftDiskSlow
        expr: ringraft_disk_slow > 0 or on() max(ringraft_problems{kind="disk_slow"}) > 0
        for: 15s
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ or $labels.instance "a node" }} is slow
          description: The other nodes lead until it has been healthy for a minute; check the disk, and what else uses it.
      - alert: RingraftNodeSilent
        expr: max(ringraft_problems{kind="silent"}) > 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: A node does not answer
          description: Some nodes do not answer; start them again. If they run, check the network. After some minutes, other nodes get their replicas.
      - alert: RingraftBrokenLink
        expr: max(ringraft_problems{kind="broken_link"}) > 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: Nodes cannot reach each other
          description: "`ringraft cluster network` names the links; these nodes run, so check the network and the firewalls between them, and stop no node."
      - alert: RingraftBlockedPort
        expr: max(ringraft_problems{kind="blocked_port"}) > 0
        for: 15s
        labels: {severity: warning}
        annotations:
          summary: A port for clients is blocked
          description: "`ringraft cluster health` names the node and the port. Meanwhile, clients are sent to other nodes; check its firewall."
      - alert: RingraftLossyNode
        expr: max(ringraft_problems{kind="lossy_node"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A node loses packets
          description: "`ringraft cluster health` names the node. The other nodes lead until that has ended; check its network."
      - alert: RingraftLossyLink
        expr: max(ringraft_problems{kind="lossy_link"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A link between nodes loses packets
          description: "`ringraft cluster network` names the nodes; check the network between them."
      - alert: RingraftClocksDiffer
        expr: max(ringraft_problems{kind="clocks_differ"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The clocks of nodes differ by seconds
          description: A node with a wrong clock does not lead. Find the wrong clocks with `ringraft cluster health`, and synchronize them with NTP.
      - alert: RingraftMuchProtected
        expr: max(ringraft_problems{kind="much_protected"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Protected records nearly fill a group
          description: Writes of protected records will soon fail. There are too many of them, so delete some, or raise max-bytes or --memory.
      - alert: RingraftManySessions
        expr: max(ringraft_problems{kind="many_sessions"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A group has nearly reached the session limit
          description: New clients will soon be unable to write. Look for programs that make a client per request, let programs share a client, and end its sessions.
      - alert: RingraftBadCertificate
        expr: max(ringraft_problems{kind="bad_certificate"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The certificate of a node has expired or expires soon
          description: Other nodes and clients refuse the node after that. Look at the certificates of all nodes, issue a new one with ringraft cert node, and copy it there. The node needs no restart.
      - alert: RingraftRecordMemoryNearlyUsed
        expr: max(ringraft_problems{kind="record_memory"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Records nearly fill the memory of a node
          description: The system may soon kill the process. To prevent that, add nodes, lower max-bytes, or raise --memory if the machine has more.
      - alert: RingraftClientMemoryNearlyUsed
        expr: max by (instance) (ringraft_problems{kind="client_memory"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Client memory is nearly full
          description: At the limit, large requests wait, and the node closes stalled connections. So look for clients that do not read their replies, or raise --client-memory.
      - alert: RingraftConnectionsNearlyUsed
        expr: max by (instance) (ringraft_problems{kind="many_clients"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A node is near its connection limit
          description: New clients will soon be refused, so look for connection leaks, or raise ulimit -n and --memory.
      - alert: RingraftHotKey
        expr: max(ringraft_problems{kind="hot_key"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: One key gets most requests to a node
          description: The group that has it cannot be spread over more nodes. You can cache its value in the clients, or spread it over several keys; ringraft hotkeys names it.
      - alert: RingraftMigrationUnfinished
        expr: max(ringraft_problems{kind="migrating"}) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: A migration from Redis is unfinished
          description: Keys may be missing, and do not expire. If no client uses the cluster yet, wait while an import or a first load runs; otherwise repeat the import, or run ringraft migrate follow and finish. If clients use it already, run `ringraft migrate finish --force`.
      - alert: RingraftAwaitsRestore
        expr: max(ringraft_problems{kind="awaits_restore"}) > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: A new cluster refuses clients until it is restored
          description: If no restore is under way, run ringraft snapshot restore, or read the log of a node with --archive-restore; to start empty, run ringraft cluster config set await-restore off.
      - alert: RingraftArchiveNeedsAttention
        expr: max(ringraft_problems{kind="archive"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The archive fails, has a gap, or is not the same on all nodes
          description: Writes continue, but may not be backed up; ringraft cluster status says why.
      - alert: RingraftBehind
        expr: max(ringraft_problems{kind="behind"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A replica does not catch up with its group
          description: Until it does, stop no other node. Look at the disk and the network of the node that is behind.

  - name: ringraft-trends
    rules:
      # The other critical alerts need a node that reports. Kubernetes also removes the targets of pods that are gone.
      - alert: RingraftAllNodesDown
        expr: max by (namespace, service) (up{job="ringraft"}) == 0 or absent(up{job="ringraft"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Prometheus reaches no node of the cluster
          description: Restart the processes if they are down. Otherwise check --admin, the network, and that the job is called ringraft.
      - alert: RingraftNodeDown
        expr: up{job="ringraft"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Prometheus cannot reach {{ $labels.instance }}
          description: Restart the process if it is down. Otherwise check --admin and the network.
      - alert: RingraftNotReady
        expr: ringraft_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not take requests for all its groups"
          description: The path /readyz of this address says why. Handle any other alert first.
      - alert: RingraftDiskFillsUp
        expr: ringraft_disk_free_bytes < 20e9 and predict_linear(ringraft_disk_free_bytes[6h], 86400) < 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} will be full within a day
          description: Find out what grows on the disk of --data, and free space there, or give the node a larger disk.
      - alert: RingraftDiskWritesTakeLong
        expr: histogram_quantile(0.99, rate(ringraft_disk_write_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The p99 disk write latency of {{ $labels.instance }} is over 0.1 s
          description: Client writes take at least as long. Check the disk, and move other workloads off it.
      - alert: RingraftLeadersKeepChanging
        expr: delta(ringraft_replica_term[15m]) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Group {{ $labels.group }} elects a new leader every few minutes
          description: Each election stops writes for a moment. Look for a node that restarts, a slow network, or a machine with too little CPU.
      - alert: RingraftRequestsFail
        expr: |
          sum by (instance, front) (rate(ringraft_request_errors_total[5m]))
            / sum by (instance, front) (rate(ringraft_requests_total[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: One of 20 requests at {{ $labels.instance }} ({{ $labels.front }}) gets an error
          description: The dashboard shows which operations fail. If no other alert is firing, clients are sending invalid requests. Read their logs.
      - alert: RingraftStaleReads
        expr: sum by (instance) (rate(ringraft_replica_fallback_reads_total[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Reads at {{ $labels.instance }} may return old data
          description: Reads at level available get no fresh answer in time. Run `ringraft cluster status`, and check the network and the load of this node.

  - name: ringraft-backlogs
    # Each node reports the groups that it leads. Adjust the ages to what your workers should achieve.
    rules:
      - alert: RingraftQueueStalls
        expr: max by (queue) (ringraft_queue_oldest_age_seconds) > 900
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Jobs of queue {{ $labels.queue }} wait for over 15 minutes
          description: Check that its workers run and can reach the cluster. If they are busy, add workers.
      - alert: RingraftDeadJobs
        expr: sum by (queue) (ringraft_queue_jobs{state="dead"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Queue {{ $labels.queue }} has jobs that failed too often
          description: Read the reasons with `ringraft queue dead`. Fix the cause, then use `ringraft queue retry` or `ringraft queue remove`.
      - alert: RingraftOutboxStalls
        expr: max by (outbox, consumer) (ringraft_outbox_pending_age_seconds) > 900
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Consumer group {{ $labels.consumer }} is over 15 minutes behind in outbox {{ $labels.outbox }}
          description: Check that the consumer or relay runs, and read its log. An event that keeps failing blocks later ones. `ringraft outbox status` shows the backlog.
      # Dropped events can count for weeks, so this alert compares the last half hour with the hour before it.
      - alert: RingraftEventsDropped
        expr: |
          max_over_time(sum by (outbox, consumer) (ringraft_outbox_dropped_events)[30m:15s]) > 0
            unless max_over_time(sum by (outbox, consumer) (ringraft_outbox_dropped_events)[30m:15s])
              <= max_over_time(sum by (outbox, consumer) (ringraft_outbox_dropped_events)[1h:15s] offset 30m)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Consumer group {{ $labels.consumer }} has lost events of outbox {{ $labels.outbox }}
          description: They expired or were evicted unread. Repair the target with `ringraft reconcile`. Then speed up the consumer, keep events longer, or add memory.
      - alert: RingraftDeadLetters
        expr: sum by (outbox) (ringraft_outbox_dead_letters) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A relay has set events aside in outbox {{ $labels.outbox }}
          description: Use `ringraft outbox read` on the outbox of the same name plus .reasons. Fix the cause, then relay the events again.
      - alert: RingraftSagasStuck
        expr: sum by (saga) (ringraft_sagas_stuck) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Sagas named {{ $labels.saga }} need attention
          description: Check that their workers run. `ringraft saga list --stuck` shows the steps and the reasons. Fix the cause, then retry or undo each saga.

  - name: ringraft-rules
    rules:
      - alert: RingraftRuleNearQuota
        expr: max by (rule) (ringraft_rule_quota_used_ratio{policy="noeviction"}) > 0.9
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The rule {{ $labels.rule }} cannot evict and is near its quota
          description: Its writes soon fail with OOM. Delete keys, or raise --max-bytes with `ringraft rule set`. Each group has a share of the quota, so one can be full before the others.
      - alert: RingraftEvictsKeysWithoutTTL
        # The keys stay lost, so this does not end when the evictions do.
        expr: max by (job) (ringraft_replica_evicted_without_ttl_total > 0 and ignoring (group) ringraft_maxmemory_policy_chosen == 0)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Keys without a TTL were evicted, and nobody has chosen a policy
          description: Programs may have lost data. Run `ringraft cluster config set maxmemory-policy POLICY`. noeviction and volatile-lru keep such keys. Any choice ends this alert, also the present volatile-allstrings-lru.

  - name: ringraft-scale
    rules:
      - alert: RingraftManyForwardedRequests
        # With up to three nodes, forwarding is cheap.
        expr: |
          sum by (job) (rate(ringraft_forwarded_requests_total[10m])) > 1000
          and sum by (job) (rate(ringraft_forwarded_requests_total[10m])) > sum by (job) (rate(ringraft_requests_total[10m])) / 4
          and count by (job) (ringraft_forwarded_requests_total) > 3
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Nodes forward {{ $value | humanize }} requests per second
          description: Connect Redis Cluster clients to the port of --resp-cluster. `ringraft doctor` says what the cluster needs for that.
      - alert: RingraftManyCrossGroupTransactions
        expr: |
          sum by (job) (rate(ringraft_cross_group_transactions_total[10m])) > 100
          and count by (job) (ringraft_cross_group_transactions_total) > 3
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} transactions per second need a two-phase commit"
          description: Give related keys the same hash tag. Send pipelines to the port of --resp-cluster, or set --resp-order key.

  - name: ringraft-archive
    rules:
      - alert: RingraftArchiveBehind
        # A node that has just started knows no restore point. Its low age must not hide an old one.
        expr: |
          (
            min(ringraft_archive_restore_point_age_seconds and ringraft_archive_restore_point_timestamp_seconds > 0)
            or max(ringraft_archive_restore_point_age_seconds)
          ) > 300
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The archive has had no new restore point for {{ $value | humanizeDuration }}
          description: Newer writes cannot be restored. Run `ringraft doctor` for the cause, and check the store, its space and the credentials. The cluster then catches up by itself.
      - alert: RingraftArchiveGap
        # The second line finds a gap from before a node's first scrape.
        expr: |
          increase(ringraft_archive_gaps_total[1h]) > 0
          or (ringraft_archive_gaps_total > 0 and time() - process_start_time_seconds < 3600)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has left a gap in the archive"
          description: Times in the gap cannot be restored. `ringraft archive status` shows the times that can. Check whether the store was down, or is too slow for the writes.
