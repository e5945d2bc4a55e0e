# Generated from charts/etcd-kloset by tools/render-manifests.ts. Edit the chart instead.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: etcd-kloset
  labels:
    app.kubernetes.io/name: etcd-kloset
spec:
  # Prometheus alert rules for etcd-kloset. tools/render-manifests.ts also writes them as a PrometheusRule to
  # k8s/overlays/monitoring. All API replicas report the same problems, queues and staging area, so the rules take their
  # maximum before summing.
  #
  # The rules for the services expect the job label etcd-kloset-SERVICE, which the shipped monitors set.
  groups:
    # These rules only name the open problems that the services or `status --textfile` report, and have no thresholds.
    - name: etcd-kloset-problems
      rules:
        - alert: KlosetDataLost
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="etcd.data-lost"})
          labels: &severity
            severity: '{{ if eq $labels.severity "critical" }}critical{{ else }}warning{{ end }}'
          annotations:
            summary: 'etcd lost the data of {{ $labels.cluster }}'
            description: &details >-
              The console, GET /v1/problems or etcd-kloset status shows the cause and the remedy of {{ $labels.code }}.
            runbook: docs/runbook.md#klosetdatalost

        - alert: KlosetEtcdUnavailable
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="etcd.unavailable"})
          labels: *severity
          annotations:
            summary: 'The etcd of {{ $labels.cluster }} has lost its quorum, does not answer, or is in an unknown state'
            description: *details
            runbook: docs/runbook.md#klosetetcdunavailable

        - alert: KlosetMassDeletion
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="etcd.mass-deletion"})
          labels: *severity
          annotations:
            summary: 'Mass deletion in {{ $labels.cluster }}'
            description: *details
            runbook: docs/runbook.md#klosetmassdeletion

        - alert: KlosetMismatch
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="etcd.corrupt"})
          labels: *severity
          annotations:
            summary: 'The members of {{ $labels.cluster }} hold different data'
            description: *details
            runbook: docs/runbook.md#klosetmismatch

        - alert: KlosetEtcdAlarm
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="etcd.alarm"})
          labels: *severity
          annotations:
            summary: 'etcd has raised an alarm in {{ $labels.cluster }}'
            description: *details
            runbook: docs/runbook.md#klosetetcdalarm

        - alert: KlosetNearQuota
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="etcd.near-quota"})
          labels: *severity
          annotations:
            summary: 'The database of {{ $labels.cluster }} is near its quota'
            description: *details
            runbook: docs/runbook.md#klosetnearquota

        - alert: KlosetV2Keys
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="etcd.v2-keys"})
          labels: *severity
          annotations:
            summary: '{{ $labels.cluster }} has keys of the v2 API, which are not backed up'
            description: *details
            runbook: docs/runbook.md#klosetv2keys

        - alert: KlosetEncryptionKeyMissing
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="encryption-key.missing"})
          labels: *severity
          annotations:
            summary: 'No backup has the key with which {{ $labels.cluster }} encrypts its Secrets'
            description: *details
            runbook: docs/runbook.md#klosetencryptionkeymissing

        - alert: KlosetBackupOverdue
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code=~"backup.too-old|backup.in-the-future"})
          labels: *severity
          annotations:
            summary: '{{ $labels.cluster }} has no backup within its RPO'
            description: *details
            runbook: docs/runbook.md#klosetbackupoverdue

        - alert: KlosetBackupDue
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code=~"backup.due|schedule.too-slow"})
          labels: *severity
          annotations:
            summary: '{{ $labels.cluster }} will miss its RPO'
            description: *details
            runbook: docs/runbook.md#klosetbackupdue

        - alert: KlosetNeverBackedUp
          expr: |
            max by (code, severity, store, cluster, label_team, cluster_labels) (
              kloset_problem{code=~"backup.missing|backup.predates-cluster"}
            )
          labels: *severity
          annotations:
            summary: '{{ $labels.cluster }} has no verified backup in {{ $labels.store }}'
            description: *details
            runbook: docs/runbook.md#klosetneverbackedup

        - alert: KlosetBackupsFailing
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="backup.failed"})
          labels: *severity
          annotations:
            summary: 'The last backup of {{ $labels.cluster }} failed'
            description: *details
            runbook: docs/runbook.md#klosetbackupsfailing

        - alert: KlosetBackupsBlocked
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="backup.blocked"})
          labels: *severity
          annotations:
            summary: 'Hosts of {{ $labels.cluster }} cannot take a backup'
            description: *details
            runbook: docs/runbook.md#klosetbackupsblocked

        - alert: KlosetMemberDown
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="etcd.member-down"})
          labels: *severity
          annotations:
            summary: 'An etcd member of {{ $labels.cluster }} does not answer'
            description: *details
            runbook: docs/runbook.md#klosetmemberdown

        - alert: KlosetHostsChanged
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code=~"host.not-installed|host.departed"})
          labels: *severity
          annotations:
            summary: "The installed hosts of {{ $labels.cluster }} differ from etcd's members"
            description: *details
            runbook: docs/runbook.md#klosethostschanged

        - alert: KlosetBackupsUnproven
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="backup.unverified"})
          labels: *severity
          annotations:
            summary: 'The last backup of {{ $labels.cluster }} is unverified'
            description: *details
            runbook: docs/runbook.md#klosetbackupsunproven

        - alert: KlosetUnrestorable
          expr: |
            max by (code, severity, store, cluster, label_team, cluster_labels) (
              kloset_problem{code=~"name.ambiguous|backup.incomplete|change-log.unusable|change-log.mismatch"}
            )
          labels: *severity
          annotations:
            summary: 'The latest state of {{ $labels.cluster }} cannot be restored'
            description: *details
            runbook: docs/runbook.md#klosetunrestorable

        - alert: KlosetNotFollowed
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code=~"change-log.lagging|follower.stopped"})
          labels: *severity
          annotations:
            summary: 'Continuous backup of {{ or $labels.cluster "every cluster" }} is behind'
            description: *details
            runbook: docs/runbook.md#klosetnotfollowed

        - alert: KlosetFollowedGap
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="change-log.gap", severity!="info"})
          labels: *severity
          annotations:
            summary: 'The change log of {{ $labels.cluster }} has a gap'
            description: *details
            runbook: docs/runbook.md#klosetfollowedgap

        - alert: KlosetStoreTampered
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="store.tampered"})
          labels: *severity
          annotations:
            summary: 'Backups of {{ $labels.cluster }} were hidden or overwritten'
            description: *details
            runbook: docs/runbook.md#klosetstoretampered

        - alert: KlosetPolicyViolated
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="policy.violated"})
          labels: *severity
          annotations:
            summary: 'A key has acted against the policy of {{ $labels.cluster }}'
            description: *details
            runbook: docs/runbook.md#klosetpolicyviolated

        - alert: KlosetHostFilesMissing
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="host-files.missing"})
          labels: *severity
          annotations:
            summary: 'No backup has the host files of {{ $labels.cluster }}'
            description: *details
            runbook: docs/runbook.md#klosethostfilesmissing

        - alert: KlosetJoinStopped
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="join.stopped"})
          labels: *severity
          annotations:
            summary: 'The join job of {{ $labels.cluster }} does not report'
            description: *details
            runbook: docs/runbook.md#klosetjoinstopped

        - alert: KlosetJoinOutdated
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="join.outdated"})
          labels: *severity
          annotations:
            summary: '{{ $labels.cluster }} needs the new manifest of the join job'
            description: *details
            runbook: docs/runbook.md#klosetjoinoutdated

        - alert: KlosetExpiring
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code=~"certificate.expiring|key.expiring|lock.expiring"})
          labels: *severity
          annotations:
            summary: 'A client certificate, a key or an object lock expires: {{ or $labels.cluster $labels.store "the services" }}'
            description: *details
            runbook: docs/runbook.md#klosetexpiring

        - alert: KlosetEndedKeys
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="backup.revoked-key"})
          labels: *severity
          annotations:
            summary: '{{ $labels.cluster }} is being backed up with a revoked key'
            description: *details
            runbook: docs/runbook.md#klosetendedkeys

        - alert: KlosetClusterLeftOut
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="cluster.left-out"})
          labels: *severity
          annotations:
            summary: '{{ $labels.cluster }} is not backed up as defined, because its definition is invalid or missing'
            description: *details
            runbook: docs/runbook.md#klosetclusterleftout

        - alert: KlosetDrillFailed
          expr: max by (code, store, cluster, label_team, cluster_labels) (kloset_problem{code="drill.failed"})
          labels: { severity: critical }
          annotations:
            summary: 'The test restore of {{ $labels.cluster }} from {{ $labels.store }} failed'
            description: *details
            runbook: docs/runbook.md#klosetdrillfailed

        - alert: KlosetDrillOverdue
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="drill.overdue"})
          labels: *severity
          annotations:
            summary: 'The drill of {{ $labels.cluster }} is overdue'
            description: *details
            runbook: docs/runbook.md#klosetdrilloverdue

        - alert: KlosetRestoreFailed
          expr: |
            max by (code, severity, store, cluster, label_team, cluster_labels) (
              kloset_problem{code=~"restore.failed|restore.stuck|restore.refused"}
            )
          labels: *severity
          annotations:
            summary: 'A RestoreRun has failed, is stuck or was refused'
            description: *details
            runbook: docs/runbook.md#klosetrestorefailed

        - alert: KlosetRequestFailed
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code=~"request.refused|thaw.failed"})
          labels: *severity
          annotations:
            summary: 'A backup request or a retrieval from cold storage failed'
            description: *details
            runbook: docs/runbook.md#klosetrequestfailed

        - alert: KlosetStoreFailing
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="store.unavailable"})
          labels: *severity
          annotations:
            summary: 'The store {{ $labels.store }} is unavailable'
            description: *details
            runbook: docs/runbook.md#klosetstorefailing

        - alert: KlosetStoreFull
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="store.full"})
          labels: *severity
          annotations:
            summary: 'The store {{ $labels.store }} is full'
            description: *details
            runbook: docs/runbook.md#klosetstorefull

        - alert: KlosetStoreEndangered
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="store.endangered"})
          labels: *severity
          annotations:
            summary: 'Lifecycle rules endanger the store {{ $labels.store }}'
            description: *details
            runbook: docs/runbook.md#klosetstoreendangered

        - alert: KlosetStoreDamaged
          expr: max by (code, store, cluster, label_team, cluster_labels) (kloset_problem{code="store.damaged"})
          labels: { severity: critical }
          annotations:
            summary: 'Backups of {{ $labels.cluster }} in {{ $labels.store }} are damaged'
            description: *details
            runbook: docs/runbook.md#klosetstoredamaged

        - alert: KlosetForgettingStopped
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="retention.stopped"})
          labels: *severity
          annotations:
            summary: 'An incident holds the restore points of {{ $labels.cluster }} in {{ $labels.store }}'
            description: *details
            runbook: docs/runbook.md#klosetforgettingstopped

        - alert: KlosetMaintenanceLate
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="maintenance.failed"})
          labels: *severity
          annotations:
            summary: 'The maintenance of {{ $labels.store }} does not succeed'
            description: *details
            runbook: docs/runbook.md#klosetmaintenancelate

        - alert: KlosetCopyLagging
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="copy.lagging"})
          labels: *severity
          annotations:
            summary: 'Replication to {{ $labels.store }} is behind'
            description: *details
            runbook: docs/runbook.md#klosetcopylagging

        - alert: KlosetCopyFailed
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="copy.failed"})
          labels: *severity
          annotations:
            summary: 'Replication of {{ $labels.cluster }} to {{ $labels.store }} failed'
            description: *details
            runbook: docs/runbook.md#klosetcopyfailed

        - alert: KlosetQueueUnserved
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="worker.stopped"})
          labels: *severity
          annotations:
            summary: 'Backups wait, and no worker takes them'
            description: *details
            runbook: docs/runbook.md#klosetqueueunserved

        - alert: KlosetScheduleMissed
          expr: |
            max by (code, severity, store, cluster, label_team, cluster_labels) (
              kloset_problem{code=~"api.interrupted|redis.emptied", severity!="info"}
            )
          labels: *severity
          annotations:
            summary: 'Backups are late, because the API was down or Redis lost its data'
            description: *details
            runbook: docs/runbook.md#klosetschedulemissed

        - alert: KlosetRedisFull
          expr: max by (code, severity, store, cluster, label_team, cluster_labels) (kloset_problem{code="redis.full"})
          labels: *severity
          annotations:
            summary: 'Redis is full'
            description: *details
            runbook: docs/runbook.md#klosetredisfull

        - alert: KlosetWebhookFailing
          expr: max by (code, store, cluster, label_team, cluster_labels) (kloset_problem{code="channel.failing"})
          labels: { severity: critical }
          annotations:
            summary: 'Notifications do not reach a channel'
            description: *details
            runbook: docs/runbook.md#klosetwebhookfailing

        - alert: KlosetRedisAway
          # An API that is still waiting for Redis to start reports neither problems nor queues.
          expr: |
            max(kloset_problem{code="redis.unavailable"})
              or (absent(kloset_queue_jobs) and on () up{job=~"etcd-kloset-(api|embedded)"} == 1)
          for: 2m
          labels: { severity: critical }
          annotations:
            summary: 'The API cannot use Redis'
            description: 'No backup can start. The log of the API gives the reason.'
            runbook: docs/runbook.md#klosetredisaway

        - alert: KlosetConfigurationInvalid
          # Each service reads the file on its own, and the list of problems knows only the result of the API.
          expr: |
            max by (job) (kloset_problem{code="configuration.invalid"} or kloset_config_reload_failed == 1)
          for: 5m
          labels: { severity: warning }
          annotations:
            summary: '{{ $labels.job }} rejected its new configuration'
            description: 'It still uses the previous configuration, and would fail to start with the new one.'
            runbook: docs/runbook.md#klosetconfigurationinvalid

    # These rules watch the programs that report the problems, and their capacity.
    - name: etcd-kloset-services
      rules:
        - alert: KlosetStatusStale
          expr: time() - max by (store) (kloset_status_timestamp_seconds) > 1800
          labels: { severity: critical }
          annotations:
            summary: 'The status of {{ $labels.store }} is {{ $value | humanizeDuration }} old'
            description: 'etcd-kloset status no longer writes its file, so new problems raise no alert.'
            runbook: docs/runbook.md#klosetstatusstale

        - alert: KlosetServiceDown
          expr: |
            max by (job) (up{job=~"etcd-kloset-(api|snapshot-worker|chunk-worker|storage-writer|store-keeper|drill-worker|follower|controller|embedded)"}) == 0
              or (
                (
                  absent(up{job="etcd-kloset-api"})
                    or absent(up{job="etcd-kloset-snapshot-worker"})
                    or absent(up{job="etcd-kloset-chunk-worker"})
                    or absent(up{job="etcd-kloset-storage-writer"})
                ) unless on () up{job="etcd-kloset-embedded"}
                  unless on () (kloset_status_timestamp_seconds unless on () up{job=~"etcd-kloset-.+"})
              )
          for: 5m
          labels: { severity: critical }
          annotations:
            summary: '{{ $labels.job }} is down'
            description: >-
              Prometheus cannot reach any replica of {{ $labels.job }}. The work of this service has stopped.
            runbook: docs/runbook.md#klosetservicedown

        - alert: KlosetReplicaDown
          expr: up{job=~"etcd-kloset-.+"} == 0
          for: 15m
          labels: { severity: warning }
          annotations:
            summary: 'Replica {{ $labels.instance }} of {{ $labels.job }} is down'
            description: 'The other replicas of {{ $labels.job }}, if any, do its work.'
            runbook: docs/runbook.md#klosetreplicadown

        - alert: KlosetMaintenanceNeverRan
          # kloset_drill_overdue has a sample for each cluster that is to be drilled. Its value does not matter here.
          expr: |
            (max by (job) (up{job="etcd-kloset-store-keeper"}) unless on () kloset_maintenance_timestamp_seconds)
              or (max by (job) (up{job="etcd-kloset-drill-worker"}) and on () kloset_drill_overdue unless on () kloset_drill_passed)
          for: 6h
          labels: { severity: warning }
          annotations:
            summary: '{{ $labels.job }} has done no work'
            description: 'The worker is deployed, but it has not completed a prune, a check or a drill.'
            runbook: docs/runbook.md#klosetmaintenanceneverran

        - alert: KlosetDeclaredNotReady
          expr: max by (job) (kloset_declared_clusters{state="not-ready"}) > 0
          for: 30m
          labels: { severity: warning }
          annotations:
            summary: '{{ $value }} BackupTargets are not ready'
            description: >-
              Their clusters may not be backed up. For the reasons, run: kubectl get backuptargets --all-namespaces --output wide
            runbook: docs/runbook.md#klosetdeclarednotready

        - alert: KlosetManagementClusterDown
          expr: max by (kubernetes) (kloset_management_cluster_up) == 0
          for: 15m
          labels: { severity: warning }
          annotations:
            summary: 'The controller cannot read the management cluster {{ $labels.kubernetes }}'
            description: 'Its registered clusters are still backed up, but new resources and renewed certificates are not picked up.'
            runbook: docs/runbook.md#klosetmanagementclusterdown

        - alert: KlosetDiscoverySkipped
          expr: max by (kubernetes) (kloset_discovery_skipped) > 0
          for: 30m
          labels: { severity: warning }
          annotations:
            summary: 'Discovery skips {{ $value }} control planes or kinds in {{ $labels.kubernetes }}'
            description: "They may have no backups. The controller's log gives the reason for each."
            runbook: docs/runbook.md#klosetdiscoveryskipped

        - alert: KlosetQueueSlow
          expr: |
            max by (queue) (kloset_queue_oldest_wait_seconds) > 1800
              unless on () kloset_problem{code=~"store.unavailable|store.full|redis.unavailable|redis.full|worker.stopped"}
          for: 10m
          labels: { severity: warning }
          annotations:
            summary: 'Jobs wait too long in queue {{ $labels.queue }}'
            description: 'The oldest job in {{ $labels.queue }} has waited {{ $value | humanizeDuration }}.'
            runbook: docs/runbook.md#klosetqueueslow

        - alert: KlosetStagingFull
          expr: |
            sum(max by (store) (kloset_staging_bytes)) / max(kloset_staging_limit_bytes) > 0.9
              unless on () kloset_problem{code=~"store.unavailable|store.full|redis.unavailable|redis.full|worker.stopped"}
          for: 15m
          labels: { severity: warning }
          annotations:
            summary: 'The staging area in Redis is full'
            description: >-
              {{ $value | humanizePercentage }} of the staging area is in use. Backups wait until their chunks have been uploaded.
            runbook: docs/runbook.md#klosetstagingfull

        - alert: KlosetStoreSlow
          expr: |
            histogram_quantile(0.95, sum by (store, le) (rate(kloset_store_request_seconds_bucket[10m]))) > 10
              unless on (store) kloset_problem{code="store.unavailable"}
          for: 15m
          labels: { severity: warning }
          annotations:
            summary: 'Store {{ $labels.store }} is slow'
            description: >-
              The 95th percentile of the request latency of {{ $labels.store }} is {{ $value | humanizeDuration }}.
            runbook: docs/runbook.md#klosetstoreslow

        - alert: KlosetRedisMemoryHigh
          expr: |
            max(kloset_redis_memory_bytes) / max(kloset_redis_memory_limit_bytes) > 0.8
              unless on () kloset_problem{code="redis.full"}
          for: 10m
          labels: { severity: warning }
          annotations:
            summary: 'Redis uses {{ $value | humanizePercentage }} of its memory'
            description: 'All backups stop when Redis reaches its maxmemory.'
            runbook: docs/runbook.md#klosetredismemoryhigh

        - alert: KlosetWebhookDeadLetters
          expr: max by (queue) (delta(kloset_queue_jobs{queue=~"webhooks.*",state="failed"}[1h])) > 0
          labels: { severity: warning }
          annotations:
            summary: 'Events in queue {{ $labels.queue }} were never delivered'
            description: 'They are dead letters. GET /v1/webhooks/dead-letters lists them.'
            runbook: docs/runbook.md#klosetwebhookdeadletters

        - alert: KlosetApiFailing
          expr: |
            sum(rate(kloset_api_request_seconds_count{status=~"5.."}[10m]))
              / sum(rate(kloset_api_request_seconds_count[10m])) > 0.05
              unless on () kloset_problem{code=~"store.unavailable|store.full|redis.unavailable|redis.full|worker.stopped"}
          for: 10m
          labels: { severity: warning }
          annotations:
            summary: 'The API is returning server errors'
            description: '{{ $value | humanizePercentage }} of the API responses have a 5xx status.'
            runbook: docs/runbook.md#klosetapifailing
