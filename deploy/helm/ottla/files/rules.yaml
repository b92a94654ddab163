# Alerts for a cluster whose nodes Prometheus scrapes as the job "ottla". They wait long enough to
# stay quiet during a rolling restart.
groups:
  - name: ottla
    rules:
      - alert: OttlaNotScraped
        expr: absent(up{job="ottla"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Prometheus knows no node of {{ $labels.job }}, so no other alert can fire.

      - alert: OttlaNodeDown
        expr: up{job="ottla"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} is down or still starting; its /readyz tells why.'

      # From `up`, since nodes that start without a quorum have no metrics.
      - alert: OttlaQuorumLost
        expr: |
          count by (job) (up{job="ottla"})
            unless on (job) kafka_controller_kafkacontroller_activecontrollercount{job="ottla"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.job }} has no active controller. Bring back a majority of them.'

      - alert: OttlaOfflinePartitions
        expr: max by (job) (kafka_controller_kafkacontroller_offlinepartitionscount{job="ottla"}) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $value }} partitions have no leader, and can be neither read nor written.'

      # Sums, since a partition is reported by whichever node leads it.
      - alert: OttlaUnderMinIsr
        expr: sum by (job) (kafka_server_replicamanager_underminisrpartitioncount{job="ottla"}) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: '{{ $value }} partitions have too few replicas in sync, and refuse acks=all.'

      - alert: OttlaUnderReplicated
        expr: sum by (job) (kafka_server_replicamanager_underreplicatedpartitions{job="ottla"}) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $value }} partitions lack a replica. Stop no further node.'

      # Also if retention frees a little again and again.
      - alert: OttlaDiskFull
        expr: max_over_time(ottla_log_directory_full{job="ottla"}[5m]) == 1
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.directory }} on {{ $labels.instance }} is full, and refuses producers.'

      # Less than a tenth is left above the reserve, or less than 40 % and four hours.
      - alert: OttlaDiskFillingUp
        expr: |
          (ottla_log_directory_free_bytes{job="ottla"} - ottla_log_directory_reserve_bytes)
            / ottla_log_directory_size_bytes < 0.1
          or
          (ottla_log_directory_free_bytes{job="ottla"} - ottla_log_directory_reserve_bytes)
            / ottla_log_directory_size_bytes < 0.4
            and predict_linear(ottla_log_directory_free_bytes{job="ottla"}[1h], 4 * 3600)
              < ottla_log_directory_reserve_bytes
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.directory }} on {{ $labels.instance }} will be full soon.'

      - alert: OttlaDiskFailed
        expr: kafka_log_logmanager_offlinelogdirectorycount{job="ottla"} > 0
        labels:
          severity: critical
        annotations:
          summary: A log directory of {{ $labels.instance }} has failed, and its replicas are offline.

      # Also if the disk stores a record now and then.
      - alert: OttlaDiskHung
        expr: max_over_time(ottla_log_directory_hung{job="ottla"}[5m]) == 1
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.directory }} on {{ $labels.instance }} has stored nothing for seconds.'

      # A disk can block the whole node. Its scrapes then time out, whereas those of a stopped node
      # fail at once. The counter rises when the node runs again.
      - alert: OttlaNodeHung
        expr: |
          (up{job="ottla"} == 0 and scrape_duration_seconds > 0.9)
            or increase(ottla_event_loop_blocked_total{job="ottla"}[5m]) > 0
        for: 30s
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.instance }} does not answer, or did not for seconds. Check its disks.'

      # Damage that another replica or the bucket can heal is gone well within this time.
      - alert: OttlaLogDamaged
        expr: ottla_log_directory_damaged_logs{job="ottla"} > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: >-
            {{ $value }} logs in {{ $labels.directory }} on {{ $labels.instance }} are damaged, and
            do not heal. The log names them.

      # Two hours are twice the default of ottla.remote.roll.ms.
      - alert: OttlaUploadsBehind
        expr: |
          sum by (job) (ottla_remote_failing_partitions{job="ottla"}) > 0
            or max by (job) (ottla_remote_copy_lag_seconds{job="ottla"}) > 7200
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The bucket of {{ $labels.job }} is behind, so disks fill up. The log says why.

      # It also rises while the cluster is fenced or locked out.
      - alert: OttlaBackupBehind
        expr: max by (job) (ottla_backup_age_seconds{job="ottla"}) > 900
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The backup of {{ $labels.job }} in its bucket is out of date. The log says why.

      # Without `instance`, since the coordinator of a group moves.
      - alert: OttlaConsumerLag
        expr: |
          max by (job, consumergroup, topic) (ottla_consumergroup_lag_seconds{job="ottla"}) > 300
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ $labels.consumergroup }} is {{ $value | humanizeDuration }} behind on
            {{ $labels.topic }}.

      - alert: OttlaProducersHeld
        expr: max by (job, topic, group) (ottla_backlog_holding{job="ottla"}) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Producers of {{ $labels.topic }} are held until {{ $labels.group }} catches up.
