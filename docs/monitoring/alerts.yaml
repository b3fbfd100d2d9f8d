# Alert rules for Prometheus, one for each kind of problem. See docs/operate/monitoring.md.
groups:
  - name: quorate
    rules:
      - alert: QuorateNodeDown
        # A target counts as a node if its job is named quorate, or if it has served Quorate's metrics within a week.
        # A replica may go at any time, unless a member has had the same address.
        expr: >-
          (up{job="quorate"} == 0 or (up == 0 and on (job, instance) last_over_time(quorate_state[7d])))
          unless on (job, instance) (last_over_time(quorate_replica_state[7d]) unless on (job, instance) last_over_time(quorate_is_member[7d]))
          or quorate_state{state=~"busy|stopped"} == 1
        for: 1m
        annotations: { summary: '{{ $labels.instance }} is down or not responding', see: 'operate/disk-lost.md' }
      - alert: QuorateMemberSilent
        expr: quorate_member_reachable == 0
        for: 1m
        annotations: { summary: 'the leader cannot reach the member {{ $labels.address }}', see: 'operate/disk-lost.md' }
      - alert: QuorateNoLeader
        expr: sum by (job) (quorate_is_leader) == 0 or absent(quorate_is_leader)
        for: 30s
        annotations: { summary: 'the cluster has no leader, so nothing can be written', see: 'operate/troubleshooting.md' }
      - alert: QuorateServesNobody
        expr: quorate_is_member == 0 or (quorate_is_voter == 1 and quorate_has_leader == 0) or quorate_replica_state{state="cut-off"} == 1
        for: 2m
        annotations: { summary: '{{ $labels.instance }} has no leader or is not a cluster member, so it cannot serve clients', see: 'operate/troubleshooting.md' }
      - alert: QuorateTwoClusters
        expr: sum by (job) (quorate_is_leader) > 1
        for: 1m
        annotations: { summary: 'more than one node is leader: there may be two separate clusters (split brain)', see: 'operate/split-brain.md' }
      - alert: QuorateQuarantined
        expr: quorate_quarantined == 1
        for: 1m
        annotations: { summary: '{{ $labels.instance }} is quarantined, because it may have lost data', see: 'operate/disk-lost.md' }
      - alert: QuorateDefect
        expr: increase(quorate_defects_total[10m]) > 0
        annotations: { summary: 'a statement on {{ $labels.instance }} has met a defect in Quorate', see: 'operate/troubleshooting.md' }
      - alert: QuorateDiskFull
        expr: quorate_disk_full == 1
        annotations: { summary: '{{ $labels.instance }} has a full disk and cannot store writes', see: 'operate/disk-full.md' }
      - alert: QuorateDiskShort
        expr: quorate_disk_free_bytes < 0.1 * quorate_disk_bytes and quorate_disk_free_bytes < clamp_min(quorate_log_bytes, 2 ^ 30)
        for: 1m
        annotations: { summary: '{{ $labels.instance }} is low on disk space', see: 'operate/disk-full.md' }
      - alert: QuorateDataLimitNear
        expr: quorate_data_available_bytes < 0.15 * quorate_disk_free_bytes
        for: 1m
        annotations: { summary: 'little more data fits on {{ $labels.instance }}', see: 'operate/disk-full.md' }
      - alert: QuorateLeaderChanges
        expr: changes(quorate_raft_term[15m]) > 4
        annotations: { summary: 'leader elections are frequent: a disk, a CPU or the network may be slow', see: 'operate/slow-node.md#frequent-leader-elections' }
      - alert: QuorateMemberBehind
        expr: quorate_member_healthy == 0 and quorate_member_reachable == 1
        for: 5m
        annotations: { summary: '{{ $labels.address }} answers the leader, but does not keep up with the writes', see: 'operate/slow-node.md#replication-lag' }
      - alert: QuorateUnhealthy
        expr: quorate_healthy == 0
        for: 1m
        annotations: { summary: '{{ $labels.instance }} is running, but is not making progress: run quorate status to see the cause', see: 'operate/slow-node.md' }
      - alert: QuorateReplicaForwards
        expr: quorate_replica_state{state="current"} == 0
        for: 30m
        annotations: { summary: 'the replica {{ $labels.instance }} is running, but answers no reads itself', see: 'operate/replicas.md#check-a-replica' }
      - alert: QuorateSlowDisk
        expr: histogram_quantile(0.99, rate(quorate_log_write_duration_seconds_bucket[5m])) > 0.5
        for: 5m
        annotations: { summary: 'the disk of {{ $labels.instance }} is slow', see: 'operate/slow-node.md#a-disk-has-stalled' }
      - alert: QuorateLateTimers
        expr: histogram_quantile(0.99, rate(quorate_timer_delay_seconds_bucket[5m])) > 0.25
        for: 5m
        annotations: { summary: '{{ $labels.instance }} is short of CPU, or one of its threads is blocked', see: 'operate/slow-node.md#frequent-leader-elections' }
      - alert: QuorateWritersWait
        expr: rate(quorate_request_failures_total{code="WRITE_QUEUE_TIMEOUT"}[5m]) > 0
        annotations: { summary: 'writes are timing out while waiting for the write lock, behind a long transaction or a long queue', see: 'operate/blocked-writes.md' }
      - alert: QuorateCertificateEnds
        expr: quorate_certificate_expiry_time_seconds - time() < 30 * 86400
        annotations: { summary: 'the TLS certificate of {{ $labels.instance }} expires within 30 days: rotate it', see: 'operate/rotate-certificate.md' }
      - alert: QuoratePartlyEncrypted
        expr: quorate_encrypted == 0 and on (job) (max by (job) (quorate_encrypted) == 1)
        for: 15m
        annotations: { summary: '{{ $labels.instance }} stores its data unencrypted, unlike other members', see: 'operate/encryption.md' }
      - alert: QuorateDatabaseLarge
        expr: quorate_database_bytes > 224 * 1024 ^ 3
        annotations: { summary: 'the database {{ $labels.database }} is approaching the size limit of 256 GiB', see: 'reference/limits.md' }
      - alert: QuorateNoBackup
        expr: quorate_backup_failing == 1
        for: 15m
        annotations: { summary: 'a scheduled backup has failed, or no backup has finished for two backup intervals (two weeks with auto)', see: 'operate/check-backups.md' }
      - alert: QuorateDatabaseDamaged
        expr: max by (job) (quorate_backup_damaged_databases) > 0
        annotations: { summary: 'a database in the newest backup fails its integrity check: run quorate status to see which one', see: 'operate/check-backups.md' }
      - alert: QuorateBackupLogLate
        expr: max by (job) (quorate_backup_lag_seconds) > 30
        for: 1m
        annotations: { summary: 'writes are not reaching the backups: run quorate status to see the cause', see: 'operate/check-backups.md' }
      - alert: QuorateCommitTimeStuck
        expr: max by (job) (quorate_commit_time_ahead_seconds) > 10 and on (job) count by (job) (quorate_backup_lag_seconds)
        for: 1m
        annotations: { summary: 'new writes cannot be restored by their time, because a clock is behind or was ahead', see: 'reference/backup-reference.md#clocks-and-the-precision-of-a-restore' }
      - alert: QuorateJobFailing
        # A new leader needs up to 30 s to learn of the job, which must not resolve the alert.
        expr: max by (job, database, name) (max_over_time(quorate_job_failed_runs[1m])) > 0
        for: 5m
        annotations: { summary: 'the scheduled job {{ $labels.name }} in {{ $labels.database }} is failing: run quorate status to see on which instance', see: 'build/jobs.md#find-a-failing-job' }
      - alert: QuorateErrorsLogged
        expr: increase(quorate_log_messages_total{level="error"}[10m]) > 0 or increase(quorate_log_messages_total{level="warn"}[10m]) > 5
        annotations: { summary: '{{ $labels.instance }} has logged errors or repeated warnings: check its log', see: 'operate/troubleshooting.md' }
