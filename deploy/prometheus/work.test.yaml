# The alerts of services and mirrors. Each series has a value for every minute, and each test counts
# the minutes in which an alert fires. The suite `operations` gives the same rules real metrics.
rule_files: [rules.yaml]
tests:
  - name: a connector fails, is held up or has no node, and not when it is paused or moves
    interval: 1m
    input_series:
      # It has failed on a, and after a minute without a node it fails on b too.
      - series: ottla_connector_state{job="ottla",instance="a",connector="failed",state="RUNNING"}
        values: 1x9 0x2 stale
      - series: ottla_connector_state{job="ottla",instance="b",connector="failed",state="RUNNING"}
        values: _x14 0x15 1x10
      - series: ottla_connector_state{job="ottla",instance="a",connector="orphan",state="RUNNING"}
        values: 0x40
      - series: ottla_connector_state{job="ottla",instance="b",connector="orphan",state="RUNNING"}
        values: 0x40
      - series: ottla_connector_held_up{job="ottla",instance="a",connector="held"}
        values: 0x9 1x9 0x20
      - series: ottla_connector_state{job="ottla",instance="a",connector="paused",state="RUNNING"}
        values: 1x9 0x30
      - series: ottla_connector_state{job="ottla",instance="a",connector="paused",state="PAUSED"}
        values: 0x9 1x30
      # The node a is cut off, and b takes over.
      - series: ottla_connector_state{job="ottla",instance="a",connector="moved",state="RUNNING"}
        values: 1x9 0x30
      - series: ottla_connector_state{job="ottla",instance="b",connector="moved",state="RUNNING"}
        values: _x12 1x28
    promql_expr_test:
      - expr: &minutes >-
          sum without (job, severity, alertstate) (count_over_time(ALERTS{alertstate="firing",
          alertname!="OttlaNotScraped"}[1h]))
        eval_time: 40m
        exp_samples:
          - { labels: '{alertname="OttlaConnectorDown",connector="failed"}', value: 15 }
          - { labels: '{alertname="OttlaConnectorDown",connector="orphan"}', value: 36 }
          - { labels: '{alertname="OttlaConnectorDown",connector="held"}', value: 5 }

  - name: a query fails, is held up or has no node, and not when it is stopped or moves
    interval: 1m
    input_series:
      - { series: 'ottla_query_running{job="ottla",instance="a",query="failed"}', values: 1x9 0x2 stale }
      - { series: 'ottla_query_running{job="ottla",instance="b",query="failed"}', values: _x14 0x15 1x10 }
      - { series: 'ottla_query_held_up{job="ottla",instance="a",query="held"}', values: 0x9 1x9 0x20 }
      - { series: 'ottla_query_running{job="ottla",instance="a",query="stopped"}', values: 1x9 0 stale }
      - { series: 'ottla_query_running{job="ottla",instance="a",query="moved"}', values: 1x9 0x30 }
      - { series: 'ottla_query_running{job="ottla",instance="b",query="moved"}', values: _x12 1x28 }
    promql_expr_test:
      - expr: *minutes
        eval_time: 40m
        exp_samples:
          - { labels: '{alertname="OttlaQueryDown",query="failed"}', value: 15 }
          - { labels: '{alertname="OttlaQueryDown",query="held"}', value: 5 }

  - name: work restarts between scrapes, also across nodes, and not in one outage or once paused
    interval: 1m
    input_series:
      - series: ottla_connector_restarts_total{job="ottla",instance="a",connector="flaps"}
        values: 0+1x4 stale
      - series: ottla_connector_restarts_total{job="ottla",instance="b",connector="flaps"}
        values: _x5 5+1x35
      - series: ottla_connector_state{job="ottla",instance="b",connector="flaps",state="RUNNING"}
        values: 1x40
      - series: ottla_connector_restarts_total{job="ottla",instance="a",connector="outage"}
        values: 0x9 15 27 39x28
      - series: ottla_connector_state{job="ottla",instance="a",connector="outage",state="RUNNING"}
        values: 1x9 0 0 1x28
      - series: ottla_connector_restarts_total{job="ottla",instance="a",connector="paused"}
        values: 0+1x9 9x30
      - series: ottla_connector_state{job="ottla",instance="a",connector="paused",state="RUNNING"}
        values: 1x9 0x30
      - series: ottla_connector_state{job="ottla",instance="a",connector="paused",state="PAUSED"}
        values: 0x9 1x30
      - { series: 'ottla_query_restarts_total{job="ottla",instance="a",query="flaps"}', values: 0+1x40 }
      - { series: 'ottla_query_running{job="ottla",instance="a",query="flaps"}', values: 1x40 }
      - { series: 'ottla_query_restarts_total{job="ottla",instance="a",query="once"}', values: 0x9 9x30 }
      - { series: 'ottla_query_running{job="ottla",instance="a",query="once"}', values: 1x40 }
      - series: ottla_query_restarts_total{job="ottla",instance="a",query="stopped"}
        values: 0+1x9 9x30
      - { series: 'ottla_query_running{job="ottla",instance="a",query="stopped"}', values: 1x9 stale }
    promql_expr_test:
      - expr: *minutes
        eval_time: 40m
        exp_samples:
          - { labels: '{alertname="OttlaConnectorRestarting",connector="flaps"}', value: 33 }
          - { labels: '{alertname="OttlaConnectorRestarting",connector="paused"}', value: 2 }
          - { labels: '{alertname="OttlaQueryRestarting",query="flaps"}', value: 33 }
          - { labels: '{alertname="OttlaQueryRestarting",query="stopped"}', value: 4 }

  - name: a slot grows, but not one that is small, shrinks or stands still
    interval: 1m
    input_series:
      - series: ottla_connector_progress{job="ottla",connector="grows",figure="slotRetainedBytes"}
        values: 0+1e8x40
      - series: ottla_connector_progress{job="ottla",connector="small",figure="slotRetainedBytes"}
        values: 0+1e7x40
      - series: ottla_connector_progress{job="ottla",connector="shrinks",figure="slotRetainedBytes"}
        values: 9e9-1e8x40
      - series: ottla_connector_progress{job="ottla",connector="steady",figure="slotRetainedBytes"}
        values: 2e9x40
      - series: ottla_connector_progress{job="ottla",connector="steady",figure="snapshot.rows"}
        values: 3e9+1e8x40
    promql_expr_test:
      - expr: *minutes
        eval_time: 40m
        exp_samples:
          - { labels: '{alertname="OttlaSlotGrowing",connector="grows"}', value: 11 }

  - name: a webhook fails nearly always, and not when it fails seldom, is paused or moves
    interval: 1m
    input_series:
      - series: ottla_webhook_failing{job="ottla",instance="a",webhook="mostly"}
        values: 1x3 0 1x3 0 1x3 0 1x3 0x21
      - series: ottla_webhook_failing{job="ottla",instance="a",webhook="seldom"}
        values: 0x3 1 0x3 1 0x3 1 0x3 1 0x20
      - { series: 'ottla_webhook_failing{job="ottla",instance="a",webhook="paused"}', values: 1x2 stale }
      # The node a is cut off, and b takes over.
      - { series: 'ottla_webhook_failing{job="ottla",instance="a",webhook="moved"}', values: 0x9 1x30 }
      - { series: 'ottla_webhook_failing{job="ottla",instance="b",webhook="moved"}', values: _x11 0x29 }
    promql_expr_test:
      - expr: *minutes
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="OttlaWebhookFailing",webhook="mostly"}', value: 16 }]

  - name: a mirror has problems on any node, also with breaks, and not while its source restarts
    interval: 1m
    input_series:
      - series: ottla_mirror_problems{job="ottla",instance="a",mirror="failing"}
        values: 3x4 0 3x4 0x29
      - series: ottla_mirror_problems{job="ottla",instance="b",mirror="failing"}
        values: 0x11 3x7 0x20
      - { series: 'ottla_mirror_problems{job="ottla",instance="a",mirror="well"}', values: 0x9 3x4 0x25 }
    promql_expr_test:
      - expr: *minutes
        eval_time: 40m
        exp_samples: [{ labels: '{alertname="OttlaMirrorFailing",mirror="failing"}', value: 12 }]

  - name: the process of the services is down or keeps restarting, and not when it restarts once
    interval: 1m
    input_series:
      - { series: 'ottla_services_up{job="ottla",instance="a"}', values: 1x9 0x9 1x20 }
      - { series: 'ottla_services_restarts_total{job="ottla",instance="b"}', values: 0+1x40 }
      - { series: 'ottla_services_up{job="ottla",instance="c"}', values: 1x9 0 1x29 }
      - { series: 'ottla_services_restarts_total{job="ottla",instance="c"}', values: 0x9 1x30 }
    promql_expr_test:
      - expr: *minutes
        eval_time: 40m
        exp_samples:
          - { labels: '{alertname="OttlaServicesDown",instance="a"}', value: 5 }
          - { labels: '{alertname="OttlaServicesDown",instance="b"}', value: 28 }

  - name: each kind of harm has an alert of its own that ends, and advice has none
    interval: 1m
    input_series:
      - series: ottla_connector_notices{job="ottla",connector="a",kind="stale-rows",severity="warning"}
        values: 1x40
      - series: ottla_connector_notices{job="ottla",connector="a",kind="advice",severity="info"}
        values: 1x40
      - series: ottla_query_notices{job="ottla",query="a",kind="advice",severity="info"}
        values: 1x40
      - series: ottla_connector_notices{job="ottla",connector="a",kind="lost-records",severity="warning"}
        values: _x10 1x9 stale
      - series: ottla_query_notices{job="ottla",query="a",kind="lost-records",severity="warning"}
        values: _x10 1x9 stale
      - series: ottla_webhook_notices{job="ottla",webhook="a",kind="lost-records",severity="warning"}
        values: _x10 1x9 stale
      - series: ottla_mirror_notices{job="ottla",mirror="a",kind="lost-records",severity="warning"}
        values: _x10 1x9 stale
    promql_expr_test:
      - expr: *minutes
        eval_time: 40m
        exp_samples:
          - { labels: '{alertname="OttlaConnectorWarns",connector="a",kind="stale-rows"}', value: 36 }
          - { labels: '{alertname="OttlaConnectorWarns",connector="a",kind="lost-records"}', value: 7 }
          - { labels: '{alertname="OttlaQueryWarns",query="a",kind="lost-records"}', value: 7 }
          - { labels: '{alertname="OttlaWebhookWarns",webhook="a",kind="lost-records"}', value: 7 }
          - { labels: '{alertname="OttlaMirrorWarns",mirror="a",kind="lost-records"}', value: 7 }

  - name: a connector that has been held up for long raises another alert when it fails
    interval: 1m
    input_series:
      - { series: 'ottla_connector_held_up{job="ottla",connector="a"}', values: 1x19 stale }
      - series: ottla_connector_state{job="ottla",connector="a",state="RUNNING"}
        values: 1x19 0x20
      - series: ottla_connector_notices{job="ottla",connector="a",kind="held-up",severity="error"}
        values: 1x19 stale
      - series: ottla_connector_notices{job="ottla",connector="a",kind="failed",severity="error"}
        values: _x20 1x20
    promql_expr_test:
      - expr: *minutes
        eval_time: 40m
        exp_samples:
          - { labels: '{alertname="OttlaConnectorDown",connector="a",kind="held-up"}', value: 17 }
          - { labels: '{alertname="OttlaConnectorDown",connector="a",kind="failed"}', value: 16 }
