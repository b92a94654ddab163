# promtool test rules rules.test.yaml. Each series has a value for every minute.
rule_files: [rules.yaml]
tests:
  - name: a rolling restart raises no alert
    interval: 1m
    input_series:
      - { series: 'up{job="ottla",instance="a"}', values: 1x9 0 0 1x30 }
      - { series: 'up{job="ottla",instance="b"}', values: 1x13 0 0 1x26 }
      - series: kafka_controller_kafkacontroller_activecontrollercount{job="ottla",instance="a"}
        values: 1x9 stale _ 0 0 1x28
      - series: kafka_controller_kafkacontroller_activecontrollercount{job="ottla",instance="b"}
        values: 0x10 1x2 stale _ 0x26
      - series: kafka_controller_kafkacontroller_offlinepartitionscount{job="ottla",instance="a"}
        values: 0x9 stale _x3 0x28
      - series: kafka_server_replicamanager_underreplicatedpartitions{job="ottla",instance="c"}
        values: 0x9 200x7 0x24
      - series: kafka_server_replicamanager_underminisrpartitioncount{job="ottla",instance="c"}
        values: 0x9 3 0x31
      - series: kafka_log_logmanager_offlinelogdirectorycount{job="ottla",instance="c"}
        values: 0x42
      - series: ottla_log_directory_full{job="ottla",instance="c",directory="/d"}
        values: 0x42
      - series: ottla_consumergroup_lag_seconds{job="ottla",instance="c",consumergroup="g",topic="t"}
        values: 2x9 400 400 2x30
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[40m])
        eval_time: 40m
        exp_samples: []

  - name: the quorum is lost, whether the others run or wait to start
    interval: 1m
    input_series:
      - { series: 'up{job="ottla",instance="a"}', values: 1x9 0x10 }
      - { series: 'up{job="ottla",instance="b"}', values: 1x4 0x15 }
      - series: kafka_controller_kafkacontroller_activecontrollercount{job="ottla",instance="a"}
        values: 1x4 0x4 stale
      - series: kafka_controller_kafkacontroller_activecontrollercount{job="kafka",instance="x"}
        values: 1x20
    alert_rule_test:
      - { alertname: OttlaQuorumLost, eval_time: 4m, exp_alerts: [] }
      - alertname: OttlaQuorumLost
        eval_time: 6m
        exp_alerts: &quorum
          - exp_labels: { job: ottla, severity: critical }
            exp_annotations:
              summary: ottla has no active controller. Bring back a majority of them.
      - { alertname: OttlaQuorumLost, eval_time: 15m, exp_alerts: *quorum }
      - alertname: OttlaNodeDown
        eval_time: 11m
        exp_alerts:
          - exp_labels: { job: ottla, instance: b, severity: warning }
            exp_annotations: { summary: b is down or still starting; its /readyz tells why. }

  - name: the job has another name
    interval: 1m
    input_series:
      - { series: 'up{job="brokers",instance="a"}', values: 1x10 }
    alert_rule_test:
      - alertname: OttlaNotScraped
        eval_time: 6m
        exp_alerts:
          - exp_labels: { job: ottla, severity: warning }
            exp_annotations:
              summary: Prometheus knows no node of ottla, so no other alert can fire.

  - name: replicas are missing, also while leaders move
    interval: 1m
    input_series:
      - series: kafka_server_replicamanager_underreplicatedpartitions{job="ottla",instance="a"}
        values: 7x5 0x10
      - series: kafka_server_replicamanager_underreplicatedpartitions{job="ottla",instance="b"}
        values: 0x5 7x5 0x4
      - series: kafka_server_replicamanager_underminisrpartitioncount{job="ottla",instance="a"}
        values: 2x5
      - series: kafka_controller_kafkacontroller_offlinepartitionscount{job="ottla",instance="a"}
        values: 4x5
    alert_rule_test:
      - { alertname: OttlaUnderReplicated, eval_time: 9m, exp_alerts: [] }
      - alertname: OttlaUnderReplicated
        eval_time: 11m
        exp_alerts:
          - exp_labels: { job: ottla, severity: warning }
            exp_annotations: { summary: 7 partitions lack a replica. Stop no further node. }
      - { alertname: OttlaUnderReplicated, eval_time: 13m, exp_alerts: [] }
      - alertname: OttlaUnderMinIsr
        eval_time: 3m
        exp_alerts:
          - exp_labels: { job: ottla, severity: critical }
            exp_annotations:
              summary: 2 partitions have too few replicas in sync, and refuse acks=all.
      - alertname: OttlaOfflinePartitions
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: ottla, severity: critical }
            exp_annotations:
              summary: 4 partitions have no leader, and can be neither read nor written.

  - name: disks are full, hang or have failed
    interval: 1m
    input_series:
      - { series: 'ottla_log_directory_full{job="ottla",instance="a",directory="/d"}', values: 0 1 0 1 0x10 }
      - series: kafka_log_logmanager_offlinelogdirectorycount{job="ottla",instance="b"}
        values: 0 1x5
      - { series: 'ottla_log_directory_hung{job="ottla",instance="c",directory="/d"}', values: 0 1 0x10 }
    alert_rule_test:
      - alertname: OttlaDiskHung
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: ottla, instance: c, directory: /d, severity: warning }
            exp_annotations: { summary: /d on c has stored nothing for seconds. }
      - { alertname: OttlaDiskHung, eval_time: 10m, exp_alerts: [] }
      - { alertname: OttlaDiskFull, eval_time: 0m, exp_alerts: [] }
      - alertname: OttlaDiskFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: ottla, instance: a, directory: /d, severity: critical }
            exp_annotations: { summary: '/d on a is full, and refuses producers.' }
      - { alertname: OttlaDiskFull, eval_time: 10m, exp_alerts: [] }
      - alertname: OttlaDiskFailed
        eval_time: 1m
        exp_alerts:
          - exp_labels: { job: ottla, instance: b, severity: critical }
            exp_annotations:
              summary: A log directory of b has failed, and its replicas are offline.

  - name: one node is blocked, one was blocked between two scrapes, and one is stopped
    interval: 1m
    input_series:
      - { series: 'up{job="ottla",instance="a"}', values: 1 0 0 1x10 }
      - { series: 'scrape_duration_seconds{job="ottla",instance="a"}', values: 0.02 10 10 0.02x10 }
      - { series: 'ottla_event_loop_blocked_total{job="ottla",instance="b"}', values: 0 1x12 }
      - { series: 'up{job="ottla",instance="c"}', values: 1 0x12 }
      - { series: 'scrape_duration_seconds{job="ottla",instance="c"}', values: 0.001x13 }
    alert_rule_test:
      - alertname: OttlaNodeHung
        eval_time: 2m
        exp_alerts:
          - exp_labels: { job: ottla, instance: a, severity: warning }
            exp_annotations: { summary: 'a does not answer, or did not for seconds. Check its disks.' }
          - exp_labels: { job: ottla, instance: b, severity: warning }
            exp_annotations: { summary: 'b does not answer, or did not for seconds. Check its disks.' }
      - { alertname: OttlaNodeHung, eval_time: 10m, exp_alerts: [] }

  - name: nodes that differ raise an alert, unless a rolling change ends that soon
    interval: 1m
    input_series:
      - { series: 'ottla_differing_settings{job="ottla",instance="a"}', values: 0 1x5 0x5 2x15 }
    alert_rule_test:
      - { alertname: OttlaSettingsDiffer, eval_time: 6m, exp_alerts: [] }
      - { alertname: OttlaSettingsDiffer, eval_time: 15m, exp_alerts: [] }
      - alertname: OttlaSettingsDiffer
        eval_time: 25m
        exp_alerts:
          - exp_labels: { job: ottla, severity: warning }
            exp_annotations:
              summary: The nodes of ottla differ in cluster-wide settings. ottla cluster info names them.

  - name: a wrong clock raises an alert, unless it is soon corrected
    interval: 1m
    input_series:
      - { series: 'ottla_wrong_clocks{job="ottla",instance="a"}', values: 0 1x2 0x5 1x10 }
    alert_rule_test:
      - { alertname: OttlaClocksDiffer, eval_time: 3m, exp_alerts: [] }
      - alertname: OttlaClocksDiffer
        eval_time: 18m
        exp_alerts:
          - exp_labels: { job: ottla, severity: warning }
            exp_annotations:
              summary: >-
                The clocks of ottla differ by over a minute, and retention may stand still.
                ottla cluster info names the nodes.

  - name: a limit raises an alert until it is raised, unless its entries make room
    interval: 1m
    input_series:
      - { series: 'ottla_limit_used{job="ottla",instance="a",key="ottla.transactional.ids.max"}', values: 100x60 }
      - { series: 'ottla_limit_evictable{job="ottla",instance="a",key="ottla.transactional.ids.max"}', values: 95x60 }
      - { series: 'ottla_limit_max{job="ottla",instance="a",key="ottla.transactional.ids.max"}', values: 100x60 }
      - { series: 'ottla_limit_used{job="ottla",instance="a",key="ottla.mirrors.max"}', values: 0x60 }
      - { series: 'ottla_limit_evictable{job="ottla",instance="a",key="ottla.mirrors.max"}', values: 0x60 }
      - { series: 'ottla_limit_max{job="ottla",instance="a",key="ottla.mirrors.max"}', values: 0x60 }
      # The node has the groups of another for five minutes, and is down itself at 36m.
      - { series: 'ottla_limit_used{job="ottla",instance="a",key="ottla.groups.max"}', values: 60 90x4 79x13 80x15 stale 80x23 }
      - { series: 'ottla_limit_evictable{job="ottla",instance="a",key="ottla.groups.max"}', values: 0x60 }
      - { series: 'ottla_limit_max{job="ottla",instance="a",key="ottla.groups.max"}', values: 100x44 200x15 }
      - { series: 'up{job="ottla",instance="a"}', values: 1x35 0 1x23 }
      - series: kafka_controller_kafkacontroller_activecontrollercount{job="ottla",instance="b"}
        values: 1x60
    alert_rule_test:
      - { alertname: OttlaLimitNear, eval_time: 5m, exp_alerts: [] }
      - { alertname: OttlaLimitNear, eval_time: 19m, exp_alerts: [] }
      - alertname: OttlaLimitNear
        eval_time: 40m
        exp_alerts:
          - exp_labels: { job: ottla, key: ottla.groups.max, severity: warning }
            exp_annotations:
              summary: >-
                A node of ottla is near the limit of ottla.groups.max. Delete what is unused, or
                raise the limit.
      - { alertname: OttlaLimitNear, eval_time: 46m, exp_alerts: [] }

  - name: a certificate raises an alert from three weeks before its end until it is renewed
    interval: 1m
    input_series:
      # It ends ten minutes after three weeks.
      - series: ottla_certificate_expiry_timestamp_seconds{job="ottla",instance="a",store="keystore",subject="CN=a"}
        values: 1815000x20 31536000x10
    alert_rule_test:
      - { alertname: OttlaCertificateExpires, eval_time: 9m, exp_alerts: [] }
      - alertname: OttlaCertificateExpires
        eval_time: 15m
        exp_alerts:
          - exp_labels: { job: ottla, store: keystore, subject: CN=a, severity: warning }
            exp_annotations:
              summary: >-
                The certificate CN=a in a keystore of ottla expires within three weeks, or has
                expired. Renew it.
      - { alertname: OttlaCertificateExpires, eval_time: 25m, exp_alerts: [] }

  - name: damage raises an alert unless it heals
    interval: 1m
    input_series:
      - { series: 'ottla_log_directory_damaged_logs{job="ottla",instance="a",directory="/d"}', values: 0 1 1 0x10 }
      - { series: 'ottla_log_directory_damaged_logs{job="ottla",instance="b",directory="/d"}', values: 0 2x12 }
    alert_rule_test:
      - { alertname: OttlaLogDamaged, eval_time: 2m, exp_alerts: [] }
      - alertname: OttlaLogDamaged
        eval_time: 7m
        exp_alerts:
          - exp_labels: { job: ottla, instance: b, directory: /d, severity: critical }
            exp_annotations: { summary: '2 logs in /d on b are damaged, and do not heal. The log names them.' }

  - name: a log that cannot be compacted raises an alert unless a later attempt succeeds
    interval: 1m
    input_series:
      - series: kafka_log_logcleanermanager_uncleanable_partitions_count{job="ottla",instance="a",logDirectory="/d"}
        values: 1x10 0x20
      - series: kafka_log_logcleanermanager_uncleanable_partitions_count{job="ottla",instance="b",logDirectory="/d"}
        values: 2x20 0x10
    alert_rule_test:
      - { alertname: OttlaLogUncleanable, eval_time: 10m, exp_alerts: [] }
      - alertname: OttlaLogUncleanable
        eval_time: 17m
        exp_alerts:
          - exp_labels: { job: ottla, instance: b, logDirectory: /d, severity: warning }
            exp_annotations:
              summary: 2 logs in /d on b cannot be compacted, and keep growing. The log says why.
      - { alertname: OttlaLogUncleanable, eval_time: 23m, exp_alerts: [] }

  - name: a late transaction raises an alert, also if its partition gets another leader
    interval: 1m
    input_series:
      - series: kafka_server_replicamanager_partitionswithlatetransactionscount{job="ottla",instance="a"}
        values: 1x2 0x12
      - series: kafka_server_replicamanager_partitionswithlatetransactionscount{job="ottla",instance="b"}
        values: 0x2 1x6 0x5
    alert_rule_test:
      - { alertname: OttlaLateTransactions, eval_time: 4m, exp_alerts: [] }
      - alertname: OttlaLateTransactions
        eval_time: 6m
        exp_alerts:
          - exp_labels: { job: ottla, severity: warning }
            exp_annotations:
              summary: >-
                1 partitions have a transaction that does not end. ottla kafka-transactions
                find-hanging names it.
      - { alertname: OttlaLateTransactions, eval_time: 12m, exp_alerts: [] }

  - name: records that are set aside raise an alert until they are removed
    interval: 1m
    input_series:
      - { series: 'ottla_log_directory_set_aside_logs{job="ottla",instance="a",directory="/d"}', values: 0x4 1x4 0x5 }
    alert_rule_test:
      - { alertname: OttlaRecordsSetAside, eval_time: 3m, exp_alerts: [] }
      - alertname: OttlaRecordsSetAside
        eval_time: 6m
        exp_alerts:
          - exp_labels: { job: ottla, instance: a, directory: /d, severity: critical }
            exp_annotations: { summary: '/d on a has records that the cluster has lost. Read its *.truncated_* folders with ottla logs dump, and then remove them.' }
      - { alertname: OttlaRecordsSetAside, eval_time: 14m, exp_alerts: [] }

  - name: records that are not known to be acknowledged raise only a warning
    interval: 1m
    input_series:
      - { series: 'ottla_log_directory_unconfirmed_logs{job="ottla",instance="a",directory="/d"}', values: 0x4 1x4 0x5 }
    alert_rule_test:
      - { alertname: OttlaRecordsSetAside, eval_time: 6m, exp_alerts: [] }
      - alertname: OttlaRecordsUnconfirmed
        eval_time: 6m
        exp_alerts:
          - exp_labels: { job: ottla, instance: a, directory: /d, severity: warning }
            exp_annotations: { summary: '/d on a has *.unconfirmed_* folders from a crash. See docs/operating/recovery.md before you remove them.' }
      - { alertname: OttlaRecordsUnconfirmed, eval_time: 14m, exp_alerts: [] }

  - name: disks that are low or falling raise an alert, those that are steady or roomy none
    interval: 1m
    input_series:
      - { series: 'ottla_log_directory_free_bytes{job="ottla",instance="low",directory="/d"}', values: 140x60 }
      - { series: 'ottla_log_directory_free_bytes{job="ottla",instance="falling",directory="/d"}', values: 440-2x60 }
      - { series: 'ottla_log_directory_free_bytes{job="ottla",instance="steady",directory="/d"}', values: 250x60 }
      - { series: 'ottla_log_directory_free_bytes{job="ottla",instance="roomy",directory="/d"}', values: 1000-5x60 }
      - { series: 'ottla_log_directory_size_bytes{job="ottla",instance="low",directory="/d"}', values: 1000x60 }
      - { series: 'ottla_log_directory_size_bytes{job="ottla",instance="falling",directory="/d"}', values: 1000x60 }
      - { series: 'ottla_log_directory_size_bytes{job="ottla",instance="steady",directory="/d"}', values: 1000x60 }
      - { series: 'ottla_log_directory_size_bytes{job="ottla",instance="roomy",directory="/d"}', values: 1000x60 }
      - { series: 'ottla_log_directory_reserve_bytes{job="ottla",instance="low",directory="/d"}', values: 50x60 }
      - { series: 'ottla_log_directory_reserve_bytes{job="ottla",instance="falling",directory="/d"}', values: 50x60 }
      - { series: 'ottla_log_directory_reserve_bytes{job="ottla",instance="steady",directory="/d"}', values: 50x60 }
      - { series: 'ottla_log_directory_reserve_bytes{job="ottla",instance="roomy",directory="/d"}', values: 50x60 }
    alert_rule_test:
      - alertname: OttlaDiskFillingUp
        eval_time: 60m
        exp_alerts:
          - exp_labels: { job: ottla, instance: low, directory: /d, severity: warning }
            exp_annotations: { summary: /d on low will be full soon. }
          - exp_labels: { job: ottla, instance: falling, directory: /d, severity: warning }
            exp_annotations: { summary: /d on falling will be full soon. }

  - name: a group that stands still raises an alert, also while its coordinator moves
    interval: 1m
    input_series:
      - series: ottla_consumergroup_lag_seconds{job="ottla",instance="a",consumergroup="stuck",topic="t"}
        values: 0+60x8 stale
      - series: ottla_consumergroup_lag_seconds{job="ottla",instance="b",consumergroup="stuck",topic="t"}
        values: _x9 540+60x3 0x5
      - series: ottla_consumergroup_lag_seconds{job="ottla",instance="a",consumergroup="idle",topic="t"}
        values: 0x20
      - series: ottla_consumergroup_lag_seconds{job="ottla",instance="a",consumergroup="busy",topic="t"}
        values: 290x20
    alert_rule_test:
      - { alertname: OttlaConsumerLag, eval_time: 10m, exp_alerts: [] }
      - alertname: OttlaConsumerLag
        eval_time: 11m
        exp_alerts:
          - exp_labels: { job: ottla, consumergroup: stuck, topic: t, severity: warning }
            exp_annotations: { summary: stuck is 11m 0s behind on t. }
      - { alertname: OttlaConsumerLag, eval_time: 14m, exp_alerts: [] }

  - name: a lake sink that waits for the hour has no lag, but a slow one has
    interval: 1m
    input_series:
      - series: ottla_consumergroup_lag_seconds{job="ottla",instance="a",consumergroup="connect-hourly",topic="t"}
        values: 0+60x20
      - series: ottla_connector_lag_records{job="ottla",instance="a",connector="hourly"}
        values: 5+100x20
      - series: ottla_connector_progress{job="ottla",instance="a",connector="hourly",figure="scheduledOffsets"}
        values: 0+100x20
      - series: ottla_connector_read_records_total{job="ottla",instance="a",connector="hourly"}
        values: 0+100x20
      - series: ottla_consumergroup_lag_seconds{job="ottla",instance="a",consumergroup="connect-slow",topic="t"}
        values: 0+60x20
      - series: ottla_connector_lag_records{job="ottla",instance="a",connector="slow"}
        values: 0+100x20
      - series: ottla_connector_progress{job="ottla",instance="a",connector="slow",figure="scheduledOffsets"}
        values: 0+10x20
      - series: ottla_connector_read_records_total{job="ottla",instance="a",connector="slow"}
        values: 0+10x20
      - series: ottla_consumergroup_lag_seconds{job="ottla",instance="a",consumergroup="connect-unscheduled",topic="t"}
        values: 0+60x20
      - series: ottla_connector_lag_records{job="ottla",instance="a",connector="unscheduled"}
        values: 0+1x20
      - series: ottla_connector_progress{job="ottla",instance="a",connector="unscheduled",figure="scheduledOffsets"}
        values: 0x20
      - series: ottla_connector_read_records_total{job="ottla",instance="a",connector="unscheduled"}
        values: 0+100x20
    alert_rule_test:
      - alertname: OttlaConsumerLag
        eval_time: 20m
        exp_alerts:
          - exp_labels: { job: ottla, consumergroup: connect-slow, topic: t, severity: warning }
            exp_annotations: { summary: connect-slow is 20m 0s behind on t. }
          - exp_labels: { job: ottla, consumergroup: connect-unscheduled, topic: t, severity: warning }
            exp_annotations: { summary: connect-unscheduled is 20m 0s behind on t. }

  - name: a backup that is out of date raises an alert
    interval: 1m
    input_series:
      - series: ottla_backup_age_seconds{job="ottla",instance="a"}
        values: 30x40
      - series: ottla_backup_age_seconds{job="ottla",instance="b"}
        values: 0+60x30 30x9
    alert_rule_test:
      - { alertname: OttlaBackupBehind, eval_time: 20m, exp_alerts: [] }
      - alertname: OttlaBackupBehind
        eval_time: 22m
        exp_alerts:
          - exp_labels: { job: ottla, severity: warning }
            exp_annotations:
              summary: The backup of ottla in its bucket is out of date. The log says why.
      - { alertname: OttlaBackupBehind, eval_time: 32m, exp_alerts: [] }

  - name: uploads that fail for long, or are hours behind, raise an alert
    interval: 1m
    input_series:
      - series: ottla_remote_failing_partitions{job="ottla",instance="a"}
        values: 3x5 0x4 3x19 0x39
      - series: ottla_remote_copy_lag_seconds{job="ottla",instance="b",topic="t"}
        values: 3600x39 7300x30
    alert_rule_test:
      - { alertname: OttlaUploadsBehind, eval_time: 20m, exp_alerts: [] }
      - alertname: OttlaUploadsBehind
        eval_time: 28m
        exp_alerts: &uploads
          - exp_labels: { job: ottla, severity: warning }
            exp_annotations:
              summary: The bucket of ottla is behind, so disks fill up. The log says why.
      - { alertname: OttlaUploadsBehind, eval_time: 38m, exp_alerts: [] }
      - { alertname: OttlaUploadsBehind, eval_time: 60m, exp_alerts: *uploads }

  - name: a group that holds producers for long raises an alert
    interval: 1m
    input_series:
      - series: ottla_backlog_holding{job="ottla",instance="a",topic="t",partition="0",group="g"}
        values: 1x2 0x6 1x9 0x9
    alert_rule_test:
      - { alertname: OttlaProducersHeld, eval_time: 12m, exp_alerts: [] }
      - alertname: OttlaProducersHeld
        eval_time: 17m
        exp_alerts:
          - exp_labels: { job: ottla, severity: warning, topic: t, group: g }
            exp_annotations:
              summary: Producers of t are held until g catches up.
      - { alertname: OttlaProducersHeld, eval_time: 22m, exp_alerts: [] }

  - name: alerts keep firing while the quorum is lost, and resolve soon after it is back
    interval: 1m
    input_series:
      - { series: 'up{job="ottla",instance="a"}', values: 1x14 0x14 1x10 }
      - { series: 'up{job="ottla",instance="b"}', values: 1x40 }
      - series: kafka_controller_kafkacontroller_activecontrollercount{job="ottla",instance="b"}
        values: 1x15 0x13 1x10
      - series: kafka_controller_kafkacontroller_offlinepartitionscount{job="ottla",instance="b"}
        values: 0x11 4x2 0 stale _x12 0x10
      - series: kafka_server_replicamanager_underreplicatedpartitions{job="ottla",instance="a"}
        values: 7x14 stale _x13 0x10
      - series: kafka_server_replicamanager_underreplicatedpartitions{job="ottla",instance="b"}
        values: 0x40
      - series: kafka_server_replicamanager_underminisrpartitioncount{job="ottla",instance="a"}
        values: 2x14 stale
      - series: ottla_consumergroup_lag_seconds{job="ottla",instance="a",consumergroup="g",topic="t"}
        values: 400x14 stale
      - series: ottla_backlog_holding{job="ottla",instance="a",topic="t",partition="0",group="g"}
        values: 1x14 stale
      - { series: 'ottla_backup_age_seconds{job="ottla",instance="a"}', values: 1000x14 stale }
      - { series: 'ottla_log_directory_full{job="ottla",instance="a",directory="/d"}', values: 1x14 stale }
      - { series: 'ottla_log_directory_hung{job="ottla",instance="a",directory="/d"}', values: 1x14 stale }
      - { series: 'ottla_log_directory_damaged_logs{job="ottla",instance="a",directory="/d"}', values: 1x14 stale }
      - series: kafka_log_logmanager_offlinelogdirectorycount{job="ottla",instance="a"}
        values: 1x14 stale
      # This node is scraped, so its alert resolves without a quorum too.
      - { series: 'ottla_log_directory_damaged_logs{job="ottla",instance="b",directory="/d"}', values: 1x19 0x20 }
    promql_expr_test:
      - expr: sum by (alertname) (count_over_time(ALERTS{alertstate="firing"}[14m30s])) == 15
        eval_time: 29m
        exp_samples:
          - { labels: '{alertname="OttlaOfflinePartitions"}', value: 15 }
          - { labels: '{alertname="OttlaUnderReplicated"}', value: 15 }
          - { labels: '{alertname="OttlaUnderMinIsr"}', value: 15 }
          - { labels: '{alertname="OttlaConsumerLag"}', value: 15 }
          - { labels: '{alertname="OttlaProducersHeld"}', value: 15 }
          - { labels: '{alertname="OttlaBackupBehind"}', value: 15 }
          - { labels: '{alertname="OttlaDiskFull"}', value: 15 }
          - { labels: '{alertname="OttlaDiskHung"}', value: 15 }
          - { labels: '{alertname="OttlaDiskFailed"}', value: 15 }
      - { expr: ALERTS, eval_time: 33m, exp_samples: [] }
    alert_rule_test:
      - alertname: OttlaOfflinePartitions
        eval_time: 29m
        exp_alerts:
          - exp_labels: { job: ottla, severity: critical }
            exp_annotations:
              summary: Some partitions have no leader, and can be neither read nor written.
      - alertname: OttlaConsumerLag
        eval_time: 29m
        exp_alerts:
          - exp_labels: { job: ottla, consumergroup: g, topic: t, severity: warning }
            exp_annotations: { summary: g is still behind on t. }
      - alertname: OttlaLogDamaged
        eval_time: 29m
        exp_alerts:
          - exp_labels: { job: ottla, instance: a, directory: /d, severity: critical }
            exp_annotations: { summary: 'Some logs in /d on a are damaged, and do not heal. The log names them.' }

  - name: a disk that fills up and uploads that fail keep their alerts while the only node is down
    interval: 1m
    input_series:
      - { series: 'up{job="ottla",instance="a"}', values: 1x19 0x20 }
      - { series: 'ottla_remote_failing_partitions{job="ottla",instance="a"}', values: 3x19 stale }
      - { series: 'ottla_log_directory_free_bytes{job="ottla",instance="a",directory="/d"}', values: 60x19 stale }
      - { series: 'ottla_log_directory_size_bytes{job="ottla",instance="a",directory="/d"}', values: 1000x19 stale }
      - { series: 'ottla_log_directory_reserve_bytes{job="ottla",instance="a",directory="/d"}', values: 50x19 stale }
    alert_rule_test:
      - { alertname: OttlaUploadsBehind, eval_time: 40m, exp_alerts: *uploads }
      - alertname: OttlaDiskFillingUp
        eval_time: 40m
        exp_alerts:
          - exp_labels: { job: ottla, instance: a, directory: /d, severity: warning }
            exp_annotations: { summary: /d on a will be full soon. }

  - name: the alert of a group outlasts gaps of its metric, and ends when the group is deleted
    interval: 1m
    input_series:
      - { series: 'up{job="ottla",instance="a"}', values: 1x50 }
      # The target of this node is removed at 30m, as that of a deleted pod is.
      - { series: 'up{job="ottla",instance="b"}', values: 1x29 stale }
      - series: kafka_controller_kafkacontroller_activecontrollercount{job="ottla",instance="a"}
        values: 1x50
      # The group's coordinator moves at 8m, and is offline from 12m to 19m.
      - series: kafka_controller_kafkacontroller_offlinepartitionscount{job="ottla",instance="a"}
        values: 0x11 1x7 0x30
      # A node is cut off at 24m, and the controller moves at 27m.
      - { series: 'kafka_brokers{job="ottla",instance="a"}', values: 3x23 2x26 }
      - series: kafka_server_raftmetrics_current_leader{job="ottla",instance="c"}
        values: 1x26 2x23
      - series: ottla_consumergroup_lag_seconds{job="ottla",instance="a",consumergroup="g",topic="t"}
        values: 400x7 stale 400x2 stale _x7 400x3 0 400x1 0 400x1 0 400x9 stale
      - series: ottla_consumergroup_lag_seconds{job="ottla",instance="a",consumergroup="console-consumer-7",topic="t"}
        values: 400x50
    promql_expr_test:
      - expr: sum by (consumergroup) (count_over_time(ALERTS{alertname="OttlaConsumerLag",alertstate="firing"}[35m30s]))
        eval_time: 40m
        exp_samples: [{ labels: '{consumergroup="g"}', value: 36 }]
    alert_rule_test:
      - { alertname: OttlaConsumerLag, eval_time: 44m, exp_alerts: [] }
