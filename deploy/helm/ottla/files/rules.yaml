# Alerts for a cluster whose nodes Prometheus scrapes as the job "ottla". They wait long enough to
# stay quiet during a rolling restart.
groups:
  - name: ottla
    rules:
      # The firing alerts whose metrics cannot be trusted, each with the value 0. The rules below
      # keep them firing. The alert of a node is kept while the node is down. That of a cluster is
      # kept without a controller, while partitions are offline, and for two minutes after a node or
      # the controller has come or gone.
      - record: ottla:kept_alerts
        expr: |
          0 * max without (alertstate) (
            ALERTS{job="ottla", alertstate="firing", instance!=""} and on (job, instance) up == 0
            or ALERTS{job="ottla", alertstate="firing", instance=""} and on (job) (
              (up{job="ottla"}
                unless on (job) kafka_controller_kafkacontroller_activecontrollercount == 1)
              or kafka_controller_kafkacontroller_offlinepartitionscount{job="ottla"} > 0
              or changes(kafka_server_raftmetrics_current_leader{job="ottla"}[2m]) > 0
              or changes(kafka_brokers{job="ottla"}[2m]) > 0
              or changes(kafka_controller_kafkacontroller_activebrokercount{job="ottla"}[2m]) > 0
              or changes(up{job="ottla"}[2m]) > 0
              or (up{job="ottla"} offset 2m unless up)
            )
          )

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
        expr: |
          max by (job) (kafka_controller_kafkacontroller_offlinepartitionscount{job="ottla"}) > 0
            or on (job) ottla:kept_alerts{job="ottla", alertname="OttlaOfflinePartitions"}
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: >-
            {{ or $value "Some" }} partitions have no leader, and can be neither read nor written.

      # Sums, since a partition is reported by whichever node leads it.
      - alert: OttlaUnderMinIsr
        expr: |
          sum by (job) (kafka_server_replicamanager_underminisrpartitioncount{job="ottla"}) > 0
            or on (job) ottla:kept_alerts{job="ottla", alertname="OttlaUnderMinIsr"}
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: >-
            {{ or $value "Some" }} partitions have too few replicas in sync, and refuse acks=all.

      - alert: OttlaUnderReplicated
        expr: |
          sum by (job) (kafka_server_replicamanager_underreplicatedpartitions{job="ottla"}) > 0
            or on (job) ottla:kept_alerts{job="ottla", alertname="OttlaUnderReplicated"}
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ or $value "Some" }} partitions lack a replica. Stop no further node.'

      # Also if retention frees a little again and again.
      - alert: OttlaDiskFull
        expr: |
          max_over_time(ottla_log_directory_full{job="ottla"}[5m]) == 1
            or on (instance, directory) ottla:kept_alerts{job="ottla", alertname="OttlaDiskFull"}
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
            or on (instance, directory)
              ottla:kept_alerts{job="ottla", alertname="OttlaDiskFillingUp"}
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.directory }} on {{ $labels.instance }} will be full soon.'

      - alert: OttlaDiskFailed
        expr: |
          kafka_log_logmanager_offlinelogdirectorycount{job="ottla"} > 0
            or on (instance) ottla:kept_alerts{job="ottla", alertname="OttlaDiskFailed"}
        labels:
          severity: critical
        annotations:
          summary: A log directory of {{ $labels.instance }} has failed, and its replicas are offline.

      # Also if the disk stores a record now and then.
      - alert: OttlaDiskHung
        expr: |
          max_over_time(ottla_log_directory_hung{job="ottla"}[5m]) == 1
            or on (instance, directory) ottla:kept_alerts{job="ottla", alertname="OttlaDiskHung"}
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
        expr: |
          ottla_log_directory_damaged_logs{job="ottla"} > 0
            or on (instance, directory) ottla:kept_alerts{job="ottla", alertname="OttlaLogDamaged"}
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: >-
            {{ or $value "Some" }} logs in {{ $labels.directory }} on {{ $labels.instance }} are
            damaged, and do not heal. The log names them.

      # A failed compaction is tried again, which succeeds once a full disk has room.
      - alert: OttlaLogUncleanable
        expr: |
          kafka_log_logcleanermanager_uncleanable_partitions_count{job="ottla"} > 0
            or on (instance, logDirectory)
              ottla:kept_alerts{job="ottla", alertname="OttlaLogUncleanable"}
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ or $value "Some" }} logs in {{ $labels.logDirectory }} on {{ $labels.instance }}
            cannot be compacted, and keep growing. The log says why.

      # The metric itself waits for transaction.max.timeout.ms and five minutes more.
      - alert: OttlaLateTransactions
        expr: |
          sum by (job) (
            kafka_server_replicamanager_partitionswithlatetransactionscount{job="ottla"}
          ) > 0
            or on (job) ottla:kept_alerts{job="ottla", alertname="OttlaLateTransactions"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ or $value "Some" }} partitions have a transaction that does not end. ottla
            kafka-transactions find-hanging names it.

      - alert: OttlaRecordsSetAside
        expr: |
          ottla_log_directory_set_aside_logs{job="ottla"} > 0
            or on (instance, directory) ottla:kept_alerts{job="ottla", alertname="OttlaRecordsSetAside"}
        labels:
          severity: critical
        annotations:
          summary: >-
            {{ $labels.directory }} on {{ $labels.instance }} has records that the cluster has lost.
            Read its *.truncated_* folders with ottla logs dump, and then remove them.

      - alert: OttlaRecordsUnconfirmed
        expr: |
          ottla_log_directory_unconfirmed_logs{job="ottla"} > 0
            or on (instance, directory) ottla:kept_alerts{job="ottla", alertname="OttlaRecordsUnconfirmed"}
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ $labels.directory }} on {{ $labels.instance }} has *.unconfirmed_* folders from a crash.
            See docs/operating/recovery.md before you remove them.

      # NTP corrects the clock of a machine that has just started within this time.
      - alert: OttlaClocksDiffer
        expr: |
          max by (job) (ottla_wrong_clocks{job="ottla"}) > 0
            or on (job) ottla:kept_alerts{job="ottla", alertname="OttlaClocksDiffer"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            The clocks of {{ $labels.job }} differ by over a minute, and retention may stand still.
            ottla cluster info names the nodes.

      # A rolling change of a setting is usually over within this time.
      - alert: OttlaSettingsDiffer
        expr: |
          max by (job) (ottla_differing_settings{job="ottla"}) > 0
            or on (job) ottla:kept_alerts{job="ottla", alertname="OttlaSettingsDiffer"}
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            The nodes of {{ $labels.job }} differ in cluster-wide settings. ottla cluster info names
            them.

      # A node's last value counts while it restarts.
      - alert: OttlaCertificateExpires
        expr: |
          min by (job, store, subject) (
            last_over_time(ottla_certificate_expiry_timestamp_seconds{job="ottla"}[15m])
          ) - time() < 21 * 86400
        labels:
          severity: warning
        annotations:
          summary: >-
            The certificate {{ $labels.subject }} in a {{ $labels.store }} of {{ $labels.job }}
            expires within three weeks, or has expired. Renew it.

      # Entries that make room for new ones do not count. A single client host is refused at seven
      # eighths of the limits of groups.
      - alert: OttlaLimitNear
        expr: |
          max by (job, key) (
            (ottla_limit_used{job="ottla"} - ottla_limit_evictable) / (ottla_limit_max > 0)
          ) >= 0.8
            or on (key) ottla:kept_alerts{job="ottla", alertname="OttlaLimitNear"}
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            A node of {{ $labels.job }} is near the limit of {{ $labels.key }}. Delete what is
            unused, or raise the limit.

      # Two hours are twice the default of ottla.remote.roll.ms.
      - alert: OttlaUploadsBehind
        expr: |
          sum by (job) (ottla_remote_failing_partitions{job="ottla"}) > 0
            or max by (job) (ottla_remote_copy_lag_seconds{job="ottla"}) > 7200
            or on (job) ottla:kept_alerts{job="ottla", alertname="OttlaUploadsBehind"}
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The bucket of {{ $labels.job }} is behind, so disks fill up. The log says why.

      # It also rises while the cluster is fenced or locked out, or a transaction holds a log back.
      - alert: OttlaBackupBehind
        expr: |
          max by (job) (ottla_backup_age_seconds{job="ottla"}) > 900
            or on (job) ottla:kept_alerts{job="ottla", alertname="OttlaBackupBehind"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The backup of {{ $labels.job }} in its bucket is out of date. The log says why.

      # A lake sink commits when its files end, which may be once an hour. It is on schedule while
      # the rest of its lag is no more than it reads in five minutes.
      - record: ottla:group_on_schedule
        expr: |
          label_replace(max by (job, connector) (
            ottla_connector_lag_records{job="ottla"}
              - ignoring (figure) (ottla_connector_progress{figure="scheduledOffsets"} > 0)
              <= increase(ottla_connector_read_records_total[5m])
          ), "consumergroup", "connect-$1", "connector", "(.*)")

      # The coordinator of a group moves, and for a scrape or two no node may report the group.
      # Kafka's console consumer commits nothing in the groups that it names itself.
      - alert: OttlaConsumerLag
        expr: |
          max by (job, consumergroup, topic) (last_over_time(ottla_consumergroup_lag_seconds{
            job="ottla", consumergroup!~"console-consumer-[0-9]+"
          }[2m])) > 300
            unless on (job, consumergroup) last_over_time(ottla:group_on_schedule[2m])
            or on (consumergroup, topic)
              ottla:kept_alerts{job="ottla", alertname="OttlaConsumerLag"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ $labels.consumergroup }} is
            {{ with $value }}{{ humanizeDuration . }}{{ else }}still{{ end }}
            behind on {{ $labels.topic }}.

      - alert: OttlaProducersHeld
        expr: |
          max by (job, topic, group) (last_over_time(ottla_backlog_holding{job="ottla"}[2m])) > 0
            or on (topic, group) ottla:kept_alerts{job="ottla", alertname="OttlaProducersHeld"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Producers of {{ $labels.topic }} are held until {{ $labels.group }} catches up.

      # Without this process, a node runs no connectors, queries or webhooks, and reports none.
      - alert: OttlaServicesDown
        expr: |
          ottla_services_up{job="ottla"} == 0
            or changes(ottla_services_restarts_total{job="ottla"}[30m:2m]) >= 4
            or on (instance) ottla:kept_alerts{job="ottla", alertname="OttlaServicesDown"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The services of {{ $labels.instance }} are down or keep restarting. Its log says why.

      # Work moves between nodes, and for a scrape or two none may report it. A node that is cut off
      # takes all work for unassigned, so one node that runs it is enough.
      - record: ottla:connector_stopped
        expr: |
          max by (job, connector) (last_over_time(ottla_connector_state{
            job="ottla", state=~"RUNNING|PAUSED|STOPPED"
          }[2m])) == 0
            or min by (job, connector) (ottla_connector_held_up{job="ottla"}) == 1

      # The label kind comes from the notices. Work that is still starting has none.
      - alert: OttlaConnectorDown
        expr: |
          max by (job, connector, kind) (last_over_time(ottla_connector_notices{
            job="ottla", kind=~"failed|held-up|unassigned"
          }[2m])) and on (job, connector) ottla:connector_stopped{job="ottla"}
            or on (job, connector) ottla:connector_stopped{job="ottla"}
            or on (connector, kind) ottla:kept_alerts{job="ottla", alertname="OttlaConnectorDown"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            The connector {{ $labels.connector }} has failed, is held up or runs on no node. ottla
            connector describe says why.

      # This counts the periods of two minutes with a restart, so that one short outage is not
      # enough. The counter moves with its connector.
      - alert: OttlaConnectorRestarting
        expr: |
          changes(max by (job, connector) (ottla_connector_restarts_total{job="ottla"})[30m:2m]) >= 4
            and on (job, connector) last_over_time(ottla_connector_state{
              job="ottla", state=~"RUNNING|RESTARTING|UNASSIGNED"
            }[2m]) == 1
        labels:
          severity: warning
        annotations:
          summary: The connector {{ $labels.connector }} has restarted again and again.

      # Wrong or missing data. Each kind of notice is an alert of its own, and advice is none.
      - alert: OttlaConnectorWarns
        expr: |
          max by (job, connector, kind) (last_over_time(ottla_connector_notices{
            job="ottla", severity!="info", kind!~"failed|held-up|unassigned"
          }[2m]))
            or on (connector, kind) ottla:kept_alerts{job="ottla", alertname="OttlaConnectorWarns"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            The connector {{ $labels.connector }} reports {{ $labels.kind }}. ottla connector
            describe shows the remedy.

      - alert: OttlaQueryWarns
        expr: |
          max by (job, query, kind) (last_over_time(ottla_query_notices{
            job="ottla", severity!="info", kind!~"failed|held-up|unassigned"
          }[2m]))
            or on (query, kind) ottla:kept_alerts{job="ottla", alertname="OttlaQueryWarns"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            The query {{ $labels.query }} reports {{ $labels.kind }}. ottla query
            describe shows the remedy.

      - alert: OttlaWebhookWarns
        expr: |
          max by (job, webhook, kind) (last_over_time(ottla_webhook_notices{
            job="ottla", severity!="info", kind!~"failed|held-up|unassigned"
          }[2m]))
            or on (webhook, kind) ottla:kept_alerts{job="ottla", alertname="OttlaWebhookWarns"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            The webhook {{ $labels.webhook }} reports {{ $labels.kind }}. ottla subscription
            describe shows the remedy.

      - alert: OttlaMirrorWarns
        expr: |
          max by (job, mirror, kind) (last_over_time(ottla_mirror_notices{
            job="ottla", severity!="info", kind!~"failed|held-up|unassigned"
          }[2m]))
            or on (mirror, kind) ottla:kept_alerts{job="ottla", alertname="OttlaMirrorWarns"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            The mirror {{ $labels.mirror }} reports {{ $labels.kind }}. ottla mirror
            describe shows the remedy.

      # The slot keeps more than 1 GiB, and more than a quarter of an hour before.
      - alert: OttlaSlotGrowing
        expr: |
          max by (job, connector) (last_over_time(ottla_connector_progress{
            job="ottla", figure="slotRetainedBytes"
          }[2m])) > 2 ^ 30
            > max by (job, connector) (last_over_time(ottla_connector_progress{
              job="ottla", figure="slotRetainedBytes"
            }[5m] offset 15m))
            or on (connector) ottla:kept_alerts{job="ottla", alertname="OttlaSlotGrowing"}
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: >-
            The replication slot of {{ $labels.connector }} grows, and can fill the disk of its
            database. Look for a long transaction, or a connector that is too slow.

      - record: ottla:query_stopped
        expr: |
          max by (job, query) (last_over_time(ottla_query_running{job="ottla"}[2m])) == 0
            or min by (job, query) (ottla_query_held_up{job="ottla"}) == 1

      - alert: OttlaQueryDown
        expr: |
          max by (job, query, kind) (last_over_time(ottla_query_notices{
            job="ottla", kind=~"failed|held-up|unassigned"
          }[2m])) and on (job, query) ottla:query_stopped{job="ottla"}
            or on (job, query) ottla:query_stopped{job="ottla"}
            or on (query, kind) ottla:kept_alerts{job="ottla", alertname="OttlaQueryDown"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            The query {{ $labels.query }} has failed, is held up or runs on no node. ottla query
            describe says why.

      - alert: OttlaQueryRestarting
        expr: |
          changes(max by (job, query) (ottla_query_restarts_total{job="ottla"})[30m:2m]) >= 4
            and on (job, query) last_over_time(ottla_query_running{job="ottla"}[2m])
        labels:
          severity: warning
        annotations:
          summary: The query {{ $labels.query }} has restarted again and again.

      # Also if a request succeeds now and then.
      - record: ottla:webhook_stopped
        expr: |
          min by (job, webhook) (avg_over_time(ottla_webhook_failing{job="ottla"}[5m])) > 0.5
            and on (job, webhook) last_over_time(ottla_webhook_failing{job="ottla"}[2m])

      - alert: OttlaWebhookFailing
        expr: |
          max by (job, webhook, kind) (last_over_time(ottla_webhook_notices{
            job="ottla", kind=~"failed|held-up|unassigned"
          }[2m])) and on (job, webhook) ottla:webhook_stopped{job="ottla"}
            or on (job, webhook) ottla:webhook_stopped{job="ottla"}
            or on (webhook, kind) ottla:kept_alerts{job="ottla", alertname="OttlaWebhookFailing"}
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            The webhook {{ $labels.webhook }} does not deliver. ottla subscription describe says why.

      # Also if the source answers now and then.
      - record: ottla:mirror_stopped
        expr: |
          max by (job, mirror) (max_over_time(ottla_mirror_problems{job="ottla"}[2m])) > 0

      - alert: OttlaMirrorFailing
        expr: |
          max by (job, mirror, kind) (last_over_time(ottla_mirror_notices{
            job="ottla", kind=~"failed|held-up|unassigned"
          }[2m])) and on (job, mirror) ottla:mirror_stopped{job="ottla"}
            or on (job, mirror) ottla:mirror_stopped{job="ottla"}
            or on (mirror, kind) ottla:kept_alerts{job="ottla", alertname="OttlaMirrorFailing"}
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: >-
            The mirror {{ $labels.mirror }} does not copy everything. ottla mirror describe says why.
