# promtool test rules alerts.test.yaml
#
# Each alert with a threshold is tested with series that make it fire and with similar ones that do not.
# test/shipping/alerts.e2e-spec.ts tests the alerts for the open problems.
rule_files: [alerts.yaml]
evaluation_interval: 1m

tests:
  - name: a Redis that fills up raises a warning, until it is full
    interval: 1m
    input_series:
      - { series: 'kloset_redis_memory_bytes{instance="a"}', values: '70x14 90x20 10x10' }
      - { series: 'kloset_redis_memory_limit_bytes{instance="a"}', values: '100x46' }
      - { series: 'kloset_problem{code="redis.full"}', values: '_x30 1x4 stale' }
    alert_rule_test:
      - { alertname: KlosetRedisMemoryHigh, eval_time: 14m, exp_alerts: [] }
      - alertname: KlosetRedisMemoryHigh
        eval_time: 27m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 'Redis uses 90% of its memory'
              description: 'All backups stop when Redis reaches its maxmemory.'
              runbook: docs/runbook.md#klosetredismemoryhigh
      - { alertname: KlosetRedisMemoryHigh, eval_time: 32m, exp_alerts: [] }

  - name: new dead letters raise an alert
    interval: 1m
    input_series:
      - {
          series: 'kloset_queue_jobs{queue="webhooks.pager",state="failed",instance="a"}',
          values: '3x9 4x80',
        }
    alert_rule_test:
      - { alertname: KlosetWebhookDeadLetters, eval_time: 9m, exp_alerts: [] }
      - alertname: KlosetWebhookDeadLetters
        eval_time: 12m
        exp_alerts:
          - exp_labels: { severity: warning, queue: webhooks.pager }
            exp_annotations:
              summary: 'Events in queue webhooks.pager were never delivered'
              description: 'They are dead letters. GET /v1/webhooks/dead-letters lists them.'
              runbook: docs/runbook.md#klosetwebhookdeadletters
      - { alertname: KlosetWebhookDeadLetters, eval_time: 80m, exp_alerts: [] }

  - name: one process with all services counts as up, and reports an invalid configuration
    interval: 1m
    input_series:
      - { series: 'up{job="etcd-kloset-embedded",instance="a"}', values: '1x30' }
      - {
          series: 'kloset_config_reload_failed{job="etcd-kloset-embedded",instance="a"}',
          values: '0x9 1x9 0x10',
        }
    alert_rule_test:
      - { alertname: KlosetServiceDown, eval_time: 20m, exp_alerts: [] }
      - { alertname: KlosetConfigurationInvalid, eval_time: 12m, exp_alerts: [] }
      - alertname: KlosetConfigurationInvalid
        eval_time: 17m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd-kloset-embedded }
            exp_annotations:
              summary: 'etcd-kloset-embedded rejected its new configuration'
              description: 'It still uses the previous configuration, and would fail to start with the new one.'
              runbook: docs/runbook.md#klosetconfigurationinvalid
      - { alertname: KlosetConfigurationInvalid, eval_time: 25m, exp_alerts: [] }

  - name: deployed workers that never drill or prune raise alerts
    interval: 5m
    input_series:
      - { series: 'up{job="etcd-kloset-drill-worker",instance="a"}', values: '_x83 1x120' }
      - { series: 'up{job="etcd-kloset-store-keeper",instance="a"}', values: '_x83 1x120' }
      - { series: 'kloset_drill_overdue{cluster="late",store="main",instance="a"}', values: '1x168 0x36' }
      - { series: 'kloset_drill_passed{cluster="late",store="main",instance="a"}', values: '_x168 1x36' }
      - {
          series: 'kloset_maintenance_timestamp_seconds{store="main",task="prune",instance="a"}',
          values: '_x168 1x36',
        }
    alert_rule_test:
      - { alertname: KlosetMaintenanceNeverRan, eval_time: 390m, exp_alerts: [] }
      - alertname: KlosetMaintenanceNeverRan
        eval_time: 810m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd-kloset-store-keeper }
            exp_annotations:
              summary: 'etcd-kloset-store-keeper has done no work'
              description: 'The worker is deployed, but it has not completed a prune, a check or a drill.'
              runbook: docs/runbook.md#klosetmaintenanceneverran
          - exp_labels: { severity: warning, job: etcd-kloset-drill-worker }
            exp_annotations:
              summary: 'etcd-kloset-drill-worker has done no work'
              description: 'The worker is deployed, but it has not completed a prune, a check or a drill.'
              runbook: docs/runbook.md#klosetmaintenanceneverran
      - { alertname: KlosetMaintenanceNeverRan, eval_time: 15h, exp_alerts: [] }

  - name: a management cluster that is down, and skipped control planes, raise alerts
    interval: 1m
    input_series:
      - { series: 'kloset_management_cluster_up{kubernetes="berlin"}', values: '1x10 0x50' }
      - { series: 'kloset_management_cluster_up{kubernetes="hq"}', values: '1x60' }
      - { series: 'kloset_discovery_skipped{kubernetes="berlin"}', values: '0x60' }
      - { series: 'kloset_discovery_skipped{kubernetes="hq"}', values: '0x10 2x50' }
    alert_rule_test:
      - { alertname: KlosetManagementClusterDown, eval_time: 20m, exp_alerts: [] }
      - { alertname: KlosetDiscoverySkipped, eval_time: 30m, exp_alerts: [] }
      - alertname: KlosetManagementClusterDown
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, kubernetes: berlin }
            exp_annotations:
              summary: 'The controller cannot read the management cluster berlin'
              description: 'Its registered clusters are still backed up, but new resources and renewed certificates are not picked up.'
              runbook: docs/runbook.md#klosetmanagementclusterdown
      - alertname: KlosetDiscoverySkipped
        eval_time: 50m
        exp_alerts:
          - exp_labels: { severity: warning, kubernetes: hq }
            exp_annotations:
              summary: 'Discovery skips 2 control planes or kinds in hq'
              description: "They may have no backups. The controller's log gives the reason for each."
              runbook: docs/runbook.md#klosetdiscoveryskipped

  - name: a BackupTarget that stays not ready raises an alert, and one that is starting does not
    interval: 1m
    input_series:
      - { series: 'kloset_declared_clusters{state="ready",job="etcd-kloset-controller"}', values: '7x60' }
      - {
          series: 'kloset_declared_clusters{state="not-ready",job="etcd-kloset-controller"}',
          values: '1x10 0x5 2x45',
        }
    alert_rule_test:
      - { alertname: KlosetDeclaredNotReady, eval_time: 35m, exp_alerts: [] }
      - alertname: KlosetDeclaredNotReady
        eval_time: 55m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd-kloset-controller }
            exp_annotations:
              summary: '2 BackupTargets are not ready'
              description: >-
                Their clusters may not be backed up. For the reasons, run: kubectl get backuptargets --all-namespaces
                --output wide
              runbook: docs/runbook.md#klosetdeclarednotready

  - name: a queue whose jobs wait for half an hour raises an alert
    interval: 1m
    input_series:
      - { series: 'kloset_queue_oldest_wait_seconds{queue="chunks"}', values: '60+60x60' }
      - { series: 'kloset_queue_oldest_wait_seconds{queue="requests"}', values: '1x60' }
    alert_rule_test:
      - { alertname: KlosetQueueSlow, eval_time: 35m, exp_alerts: [] }
      - alertname: KlosetQueueSlow
        eval_time: 41m
        exp_alerts:
          - exp_labels: { severity: warning, queue: chunks }
            exp_annotations:
              summary: 'Jobs wait too long in queue chunks'
              description: 'The oldest job in chunks has waited 42m 0s.'
              runbook: docs/runbook.md#klosetqueueslow

  - name: staging is full when all stores together fill it, however many replicas report it
    interval: 1m
    input_series:
      - { series: 'kloset_staging_bytes{store="main",instance="a"}', values: '50x9 95x30' }
      - { series: 'kloset_staging_bytes{store="main",instance="b"}', values: '50x9 95x30' }
      - { series: 'kloset_staging_limit_bytes{instance="a"}', values: '100x39' }
      - { series: 'kloset_staging_limit_bytes{instance="b"}', values: '100x39' }
    alert_rule_test:
      - { alertname: KlosetStagingFull, eval_time: 20m, exp_alerts: [] }
      - alertname: KlosetStagingFull
        eval_time: 26m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 'The staging area in Redis is full'
              description: >-
                95% of the staging area is in use. Backups wait until their chunks have been uploaded.
              runbook: docs/runbook.md#klosetstagingfull

  - name: a slow store raises an alert
    interval: 1m
    input_series:
      - {
          series: 'kloset_store_request_seconds_bucket{store="slow",operation="put",le="10"}',
          values: '0x60',
        }
      - {
          series: 'kloset_store_request_seconds_bucket{store="slow",operation="put",le="30"}',
          values: '0+10x60',
        }
      - {
          series: 'kloset_store_request_seconds_bucket{store="slow",operation="put",le="+Inf"}',
          values: '0+10x60',
        }
      - {
          series: 'kloset_store_request_seconds_bucket{store="fine",operation="put",le="10"}',
          values: '0+10x60',
        }
      - {
          series: 'kloset_store_request_seconds_bucket{store="fine",operation="put",le="30"}',
          values: '0+10x60',
        }
      - {
          series: 'kloset_store_request_seconds_bucket{store="fine",operation="put",le="+Inf"}',
          values: '0+10x60',
        }
    alert_rule_test:
      - alertname: KlosetStoreSlow
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, store: slow }
            exp_annotations:
              summary: 'Store slow is slow'
              description: 'The 95th percentile of the request latency of slow is 29s.'
              runbook: docs/runbook.md#klosetstoreslow

  - name: a service is down when none of its replicas is up, or when it has none
    interval: 1m
    input_series:
      - { series: 'up{job="etcd-kloset-api",instance="a"}', values: '0x30' }
      - { series: 'up{job="etcd-kloset-api",instance="b"}', values: '1x30' }
      - { series: 'up{job="etcd-kloset-snapshot-worker",instance="c"}', values: '0x30' }
      - { series: 'up{job="etcd-kloset-chunk-worker",instance="d"}', values: '1x30' }
    alert_rule_test:
      - { alertname: KlosetServiceDown, eval_time: 4m, exp_alerts: [] }
      - alertname: KlosetServiceDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical, job: etcd-kloset-snapshot-worker }
            exp_annotations:
              summary: 'etcd-kloset-snapshot-worker is down'
              description: >-
                Prometheus cannot reach any replica of etcd-kloset-snapshot-worker. The work of this service has
                stopped.
              runbook: docs/runbook.md#klosetservicedown
          - exp_labels: { severity: critical, job: etcd-kloset-storage-writer }
            exp_annotations:
              summary: 'etcd-kloset-storage-writer is down'
              description: >-
                Prometheus cannot reach any replica of etcd-kloset-storage-writer. The work of this service has
                stopped.
              runbook: docs/runbook.md#klosetservicedown
      - alertname: KlosetReplicaDown
        eval_time: 16m
        exp_alerts:
          - exp_labels: { severity: warning, job: etcd-kloset-api, instance: a }
            exp_annotations:
              summary: 'Replica a of etcd-kloset-api is down'
              description: 'The other replicas of etcd-kloset-api, if any, do its work.'
              runbook: docs/runbook.md#klosetreplicadown
          - exp_labels: { severity: warning, job: etcd-kloset-snapshot-worker, instance: c }
            exp_annotations:
              summary: 'Replica c of etcd-kloset-snapshot-worker is down'
              description: 'The other replicas of etcd-kloset-snapshot-worker, if any, do its work.'
              runbook: docs/runbook.md#klosetreplicadown

  - name: no alert fires while all services are up
    interval: 1m
    input_series:
      - { series: 'up{job="etcd-kloset-api",instance="a"}', values: '1x30' }
      - { series: 'up{job="etcd-kloset-snapshot-worker",instance="a"}', values: '1x30' }
      - { series: 'up{job="etcd-kloset-chunk-worker",instance="a"}', values: '1x30' }
      - { series: 'up{job="etcd-kloset-storage-writer",instance="a"}', values: '1x30' }
      - { series: 'kloset_queue_jobs{queue="requests",state="waiting"}', values: '0x30' }
    alert_rule_test:
      - { alertname: KlosetServiceDown, eval_time: 20m, exp_alerts: [] }
      - { alertname: KlosetReplicaDown, eval_time: 20m, exp_alerts: [] }
      - { alertname: KlosetRedisAway, eval_time: 20m, exp_alerts: [] }

  - name: Redis counts as unavailable when the API is up and reports no queues
    interval: 1m
    input_series:
      - { series: 'up{job="etcd-kloset-api",instance="a"}', values: '1x30' }
      - { series: 'kloset_queue_jobs{queue="requests",state="waiting"}', values: '0x10 stale' }
    alert_rule_test:
      - { alertname: KlosetRedisAway, eval_time: 10m, exp_alerts: [] }
      - alertname: KlosetRedisAway
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: 'The API cannot use Redis'
              description: 'No backup can start. The log of the API gives the reason.'
              runbook: docs/runbook.md#klosetredisaway

  - name: an API that is down does not raise the Redis alert
    interval: 1m
    input_series:
      - { series: 'up{job="etcd-kloset-api",instance="a"}', values: '0x30' }
    alert_rule_test:
      - { alertname: KlosetRedisAway, eval_time: 20m, exp_alerts: [] }

  - name: server errors of the API raise an alert, and client errors do not
    interval: 1m
    input_series:
      - {
          series: 'kloset_api_request_seconds_count{method="GET",route="/v1/jobs",status="500"}',
          values: '0+1x20 20x20',
        }
      - {
          series: 'kloset_api_request_seconds_count{method="GET",route="/v1/jobs",status="404"}',
          values: '0+9x40',
        }
    alert_rule_test:
      - alertname: KlosetApiFailing
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: 'The API is returning server errors'
              description: '10% of the API responses have a 5xx status.'
              runbook: docs/runbook.md#klosetapifailing
      - { alertname: KlosetApiFailing, eval_time: 35m, exp_alerts: [] }

  - name: without the services, a status file that is no longer written raises an alert, and no service is missed
    interval: 1m
    input_series:
      - { series: 'kloset_status_timestamp_seconds{store="main"}', values: '0+60x10 600x40' }
    alert_rule_test:
      - { alertname: KlosetServiceDown, eval_time: 30m, exp_alerts: [] }
      - { alertname: KlosetStatusStale, eval_time: 39m, exp_alerts: [] }
      - alertname: KlosetStatusStale
        eval_time: 45m
        exp_alerts:
          - exp_labels: { severity: critical, store: main }
            exp_annotations:
              summary: 'The status of main is 35m 0s old'
              description: 'etcd-kloset status no longer writes its file, so new problems raise no alert.'
              runbook: docs/runbook.md#klosetstatusstale
