# All values and their defaults. values.schema.json validates them. docs/services/kubernetes.md is the installation guide.

nameOverride: ''
fullnameOverride: ''
# Added to every object.
commonLabels: {}

# These values are shared with parent charts and subcharts.
global: {}
  # Replaces the registry of every image, including that of Redis: registry.example.net/redis.
  # imageRegistry: registry.example.net
  # The join jobs get the same names, so each joined cluster needs these Secrets in kube-system.
  # imagePullSecrets: [my-registry]
  # `auto` omits the pods' user and group ids on OpenShift, which assigns them. Also `force` and `disabled`.
  # compatibility: { openshift: { adaptSecurityContext: auto } }

image:
  # The image that runs every service, with or without its tag: registry.example.net/etcd-kloset. Required by `setup` and `allInOne`.
  name: ''
  # Pins that image: 'sha256:…'.
  digest: ''
  # Without `name`, each service has its own image: REPOSITORY/api, REPOSITORY/snapshot-worker, and so on.
  repository: etcd-kloset
  # Pins those images, by service: { api: 'sha256:…' }.
  digests: {}
  # Default: the appVersion of the chart.
  tag: ''
  pullPolicy: IfNotPresent
  # [{ name: my-registry }]
  pullSecrets: []

# With a recipient, a job creates the store and the Secrets of the services, unless they exist. It never changes an existing
# store or Secret. A recipient also turns on redis, maintenance and follower, unless you set their `enabled` yourself.
setup:
  # The public recipient of the store's owner, from `etcd-kloset keys generate`. For several owners, one per line.
  # recipient: age1…

  # The entry of config.stores to create.
  store: main
  # The ports of the Kubernetes API server, for the job's network policy.
  kubernetesPorts: [443, 6443]

# Runs the API and all workers in one pod, the Deployment FULLNAME-api. The controller and Redis keep their own pods.
# Scheduling settings under `api` apply to this pod. Turn this off to get one Deployment for each service.
allInOne:
  enabled: false
  resources:
    requests: { cpu: 100m, memory: 320Mi, ephemeral-storage: 1Gi }
    limits: { memory: 1536Mi }
  # The spool holds the whole database of each running backup.
  spoolSize: 20Gi
  # The number of chunks that are encrypted at the same time.
  concurrency: 2
  # Replaces redis.resources.
  redisResources:
    requests: { cpu: 25m, memory: 64Mi, ephemeral-storage: 16Mi }
    limits: { ephemeral-storage: 64Mi }

# The configuration file that all services share: see docs/reference/configuration.md. Your values are merged into these
# defaults, and null removes a key.
config:
  redis:
    urlFile: /etc/etcd-kloset/redis/url

  stores:
    main:
      url: /var/lib/etcd-kloset/store
      writerKeyFile: /etc/etcd-kloset/keys/writer.key

  # Clusters can also be registered through the API, which restarts nothing.
  clusters: {}

  limits:
    # The maxmemory of the chart's Redis is four times this, and at least 1 GiB.
    stagingBytes: 256MiB
    drain: 25s
    spoolFolder: /var/spool/etcd-kloset
    cacheFolder: /var/cache/etcd-kloset
    # The cache volumes are a quarter larger than this.
    cacheBytes: 512MiB

  api:
    # `::` means all IPv4 and IPv6 addresses.
    listen: { host: '::', port: 8080 }
    trustedProxies: 1
    # With `setup`, the chart also adds this entry to a list of your own, unless that list is empty or has a key named admin.
    keys:
      - { name: admin, role: admin, hash: '${ADMIN_KEY_HASH}' }
    # joinKeys lets kubeadm clusters register themselves: see docs/services/add-clusters.md.

  secrets:
    folder: /etc/etcd-kloset/secrets/clusters

  # Once the Secret etcd-kloset-definitions exists, set these (the chart's setup job does both):
  # definitions:
  #   signingKeyFile: /etc/etcd-kloset/definitions/signing.key
  #   publicKeyFile: /etc/etcd-kloset/definitions/signing.key.pub

  ops:
    host: '::'
    port: 9464

# The names of Secrets, each with the keys that it holds. `setup` creates those for writerKey, maintenanceKey, apiKeys,
# definitions and the chart's Redis. Without `setup`, create them as docs/reference/kustomize.md describes.
writerKey:
  # writer.key, from `etcd-kloset keys writer`.
  existingSecret: etcd-kloset-writer-key
maintenanceKey:
  # keeper.key, from `etcd-kloset keys maintenance`. Used by the maintenance worker.
  existingSecret: etcd-kloset-keeper-key
ownerKey:
  # identity.txt, the owner key. Used by drillWorker. It decrypts every backup, and the chart never creates it.
  existingSecret: etcd-kloset-owner-key
  # Also gives the owner key to the API, which needs it for downloads and for browsing snapshots.
  mountInApi: false
controllerKey:
  # api-key, from `etcd-kloset services api-key`. Used by the controller.
  existingSecret: etcd-kloset-controller-key
apiKeys:
  # admin-hash, from `etcd-kloset services api-key`. `setup` also stores the key itself, as admin-key.
  existingSecret: etcd-kloset-api-keys
definitions:
  # signing.key and signing.key.pub, from `etcd-kloset services signing-key`. Needed if config.definitions refers to them,
  # and by the controller, whose TLS connections to the API they secure.
  # Optionally credentials.key, for config.definitions.credentialsKeyFile: /etc/etcd-kloset/definitions/credentials.key
  existingSecret: etcd-kloset-definitions
remoteStores:
  # Credentials for S3, Azure and SFTP, mounted in /etc/etcd-kloset/stores. Not needed if the pods have a cloud identity.
  # With `setup`, the key `aws` is used as the AWS shared credentials file.
  existingSecret: etcd-kloset-remote-stores
  # If this is not empty, the chart creates the Secret: { aws: "[default]\naws_access_key_id = …" }
  data: {}
webhookSecrets:
  # URLs, keys and passwords for config.webhooks, mounted in /etc/etcd-kloset/webhooks of the API.
  existingSecret: etcd-kloset-webhooks
  # If this is not empty, the chart creates the Secret: { slack-url: 'https://…' }
  data: {}
clusterSecrets:
  # Certificates and passwords of clusters, mounted in config.secrets.folder. Running pods see new keys, and Secrets that
  # are created later, within two minutes. One Secret holds 1 MiB, which is enough for about 200 clusters.
  existingSecrets:
    - etcd-kloset-etcd-clients
    - etcd-kloset-etcd-clients-2
    - etcd-kloset-etcd-clients-3
    - etcd-kloset-etcd-clients-4
    - etcd-kloset-etcd-clients-5
  # Mounts a team's Secret in its own subfolder, for API keys with a `secretsFolder`: { payments: payments-etcd-clients }
  folders: {}

redis:
  # Runs a Redis named FULLNAME-redis. Default: true with `setup`, otherwise false.
  # enabled: true

  # url: redis://user:password@host:6379, or rediss:// for TLS. The chart's own Redis also needs users.acl. Files in
  # /etc/etcd-kloset/redis that config.redis.tls refers to are further keys of this Secret.
  existingSecret: etcd-kloset-redis
  # The port of an external Redis, for the network policy. Port 10000 means Azure Managed Redis, and also opens the ports of its nodes.
  port: 6379
  image: redis:7.4.11-alpine
  persistence:
    # Without a volume, a new Redis pod starts without job history and pending notifications. Backups are not affected.
    # Default: false with `allInOne`, otherwise true.
    # enabled: true

    # Kubernetes does not allow changing these two after the installation. To grow the volume, patch its claim.
    size: 5Gi
    storageClass: ''
  # The default memory limit is twice maxmemory, because Redis forks while it rewrites its log.
  resources:
    requests: { cpu: 100m, memory: 1Gi, ephemeral-storage: 16Mi }
    limits: { ephemeral-storage: 64Mi }

# The volume for stores in /var/lib/etcd-kloset. It must survive the loss of the clusters that are backed up. The store of a
# join key must therefore be remote, replicated to a remote store, or on a volume that volumeName or existingClaim names.
persistence:
  # Default: true, except with `setup` when all stores are on S3, Azure or SFTP.
  # enabled: true

  existingClaim: ''
  # Set this for an existing claim too. With ReadWriteMany the pods run on any node. Otherwise they all run on the volume's
  # node and have no disruption budgets.
  accessModes: [ReadWriteOnce]
  size: 50Gi
  # Empty selects the default class. `-` selects no class, for use with volumeName.
  storageClass: ''
  volumeName: ''

# These settings apply to the pods of all services, and those up to priorityClassName to Redis too. Each can override them in its
# own section. Redis runs as user 999 unless you set redis.podSecurityContext.
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ''
# A constraint without a labelSelector gets the selector of its service.
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: ScheduleAnyway
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
# Only the timing of the probes can be changed.
startupProbe: { periodSeconds: 2, failureThreshold: 60 }
livenessProbe: { periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 }
readinessProbe: { periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 3 }
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# The proxy for S3, Azure, notifications and OpenID Connect. The network policies allow its port.
proxy:
  # Such as http://proxy.example.net:3128
  url: ''
  # For a proxy that needs a password: a Secret whose key `url` has the same URL with USER:PASSWORD@ before the host.
  existingSecret: ''
  # Domains, addresses and networks that need no proxy, in addition to .svc and .cluster.local.
  noProxy: []

# A ConfigMap with the certificates of private CAs, which are trusted in addition to the public ones.
trustedCA:
  configMap: ''
  key: ca.crt

# Default: 35 seconds longer than config.limits.drain, and at least 60.
# terminationGracePeriodSeconds: 60

serviceAccount:
  create: true
  # One account for all pods. Default: one for each service.
  name: ''
  # For a cloud identity. The chunk workers' account does not get these, because chunk workers never connect to a store.
  annotations: {}

# The services. None has a CPU limit, because a throttled worker loses the locks of its jobs, which then run twice.
# The default limit of ephemeral-storage is the size of a pod's spool, cache and /tmp, plus 256Mi.
api:
  replicaCount: 2
  # Downloads, diffs and browsing need most of the limit. Without ownerKey.mountInApi, 512Mi is enough.
  resources:
    requests: { cpu: 100m, memory: 256Mi, ephemeral-storage: 64Mi }
    limits: { memory: 1536Mi }
  spoolSize: 2Gi

snapshotWorker:
  replicaCount: 2
  # One backup needs about 400 MiB, and a replica runs up to two backups for each store.
  resources:
    requests: { cpu: 250m, memory: 512Mi, ephemeral-storage: 2Gi }
    limits: { memory: 2Gi }
  # The spool, on the node's disk, holds the whole database of each running backup. A backup that does not fit fails. If
  # databases are larger than 1 GiB, raise the ephemeral-storage request to their total size.
  spoolSize: 20Gi
  # `backups` matches workers.snapshot.concurrency. Backups that wait for their chunks are not counted.
  autoscaling: { minReplicas: 2, maxReplicas: 20, scaleDownSeconds: 300, jobs: { backups: 2 } }

chunkWorker:
  replicaCount: 2
  resources:
    requests: { cpu: 250m, memory: 256Mi, ephemeral-storage: 64Mi }
    limits: { memory: 1Gi }
  spoolSize: 1Gi
  # The number of chunks that a replica encrypts at the same time. Each needs about 150 MiB of the memory limit.
  concurrency: 4
  # `chunks` is twice the concurrency.
  autoscaling: { minReplicas: 2, maxReplicas: 20, scaleDownSeconds: 120, jobs: { chunks: 8 } }

storageWriter:
  replicaCount: 2
  resources:
    requests: { cpu: 100m, memory: 192Mi, ephemeral-storage: 64Mi }
    limits: { memory: 512Mi }
  spoolSize: 1Gi
  # For each store a replica runs four uploads and two copies at a time (workers.storage.concurrency, workers.storage.copies).
  autoscaling: { minReplicas: 2, maxReplicas: 10, scaleDownSeconds: 120, jobs: { puts: 16, copies: 4 } }

# The maintenance worker applies retention, prunes and checks stores.
# Without `setup`, also set config.stores.NAME.maintenanceKeyFile: /etc/etcd-kloset/keeper/keeper.key
maintenance:
  # Default: true with `setup`, otherwise false.
  # enabled: true

  replicaCount: 1
  resources:
    requests: { cpu: 100m, memory: 256Mi, ephemeral-storage: 64Mi }
    limits: { memory: 1Gi }
  # For the temporary files of checks.
  spoolSize: 2Gi

# Runs drills (test restores) of the latest backups. It needs the Secret of ownerKey, which `allInOne` mounts in its one pod.
# Without `setup`, also set config.stores.NAME.identityFile: /etc/etcd-kloset/owner/identity.txt
drillWorker:
  enabled: false
  replicaCount: 1
  # A drill starts an etcd, which loads the database into memory.
  resources:
    requests: { cpu: 250m, memory: 1Gi, ephemeral-storage: 2Gi }
    limits: { memory: 8Gi }
  # Must hold the largest database twice.
  spoolSize: 20Gi

# Runs continuous backup for the clusters that have a `follow` interval, such as config.clusters.NAME.follow: 1m
follower:
  # Default: true with `setup`, otherwise false.
  # enabled: true

  # The replicas share the clusters. If one fails, the others take over within a minute.
  replicaCount: 2
  # Enough for 300 clusters. A quarter of the limit buffers changes while a store is unavailable.
  resources:
    requests: { cpu: 100m, memory: 256Mi, ephemeral-storage: 64Mi }
    limits: { memory: 512Mi }
  spoolSize: 64Mi

# Reconciles BackupTarget, BackupRun and RestoreRun resources: see docs/services/controller.md.
controller:
  enabled: false
  replicaCount: 1
  # The `controller` section of its configuration file.
  config:
    apiKeyFile: /etc/etcd-kloset/controller/api-key
    # [{ namespaces: [payments-*], stores: [main], labels: { team: payments } }]
    rules: []
    # [{ kind: kamaji, spec: { store: main, schedule: { cron: '17 * * * *', jitterSeconds: 3600 } } }]
    discover: []
  # The namespaces in which the controller may read Secrets. They must exist. Default: all namespaces, or those of the rules if the owner key is mounted.
  secretNamespaces: []
  # RestoreRun resources: see docs/services/restore-run.md. They need Kubernetes 1.30 or later, and ownerKey.mountInApi.
  restores:
    enabled: false
    # The namespaces in which the controller may run Jobs, stop workloads and swap claims. They must exist. Default: those of the rules with allowRestores.
    namespaces: []
  # The ports of the Kubernetes API server, for the network policy.
  kubernetesPorts: [443, 6443]
  resources:
    requests: { cpu: 50m, memory: 128Mi, ephemeral-storage: 16Mi }
    limits: { memory: 512Mi }

# Scales each kind of worker by the number of jobs in its queues.
autoscaling:
  enabled: false
  # `keda` needs KEDA. `hpa` needs prometheus-adapter with the rule in k8s/components/hpa/adapter-rule.yaml.
  type: keda
  # The Prometheus that KEDA queries.
  prometheus: http://prometheus-operated.monitoring.svc:9090

podDisruptionBudget:
  enabled: true
  maxUnavailable: 1

service:
  type: ClusterIP
  # PreferDualStack gives the Service an address of each family on a dual-stack cluster.
  ipFamilyPolicy: SingleStack
  port: 80
  annotations: {}

# Exposes the API through a Gateway, which terminates TLS. The route takes its host name and path from config.api.publicUrl.
httpRoute:
  enabled: false
  annotations: {}
  # [{ name: public, namespace: gateway }]. An entry without sectionName or port selects the listeners on the port of publicUrl.
  parentRefs: []
  # 0s turns off the gateway's timeout, which would end downloads, event streams and the connections of join jobs.
  # Set null if it rejects this field.
  timeouts: { request: 0s }

# The alternative to httpRoute. Each host needs an entry in `tls`.
ingress:
  enabled: false
  className: ''
  annotations: {}
  # [{ host: backups.example.net, paths: [{ path: /, pathType: Prefix }] }]
  hosts: []
  # [{ hosts: [backups.example.net], secretName: backups-tls }]
  tls: []
  # Allows hosts without such an entry, if a load balancer or an annotation provides their TLS.
  terminatesTlsElsewhere: false

networkPolicy:
  # Denies all traffic that is not listed here.
  enabled: true
  # Applies that default to all pods of the namespace, not only to those of this release.
  wholeNamespace: false
  # The peers that answer DNS queries. By default, any address may, because no selector matches a node-local DNS cache.
  dns: []
  # The ports in config.clusters are added. List the ports of clusters that are registered through the API or the controller.
  # A cluster that joins needs no port.
  etcdPorts: [2379]
  # For stores on S3 and Azure, and on SFTP. The ports in the URLs of config.stores are added.
  s3Ports: [443]
  sftpPorts: [22]
  # For webhooks and OpenID Connect on the public internet. The ports in the `url` of config.webhooks are added.
  webhookPorts: [443]
  # Where pods may fetch a cloud identity. `pod` is EKS Pod Identity. `machine` is the metadata server of EC2, GKE and Azure,
  # which may also hand out the node's identity. IRSA and Azure workload identity need only HTTPS, which s3Ports allows.
  identity: []
  # The peers that may scrape metrics.
  monitoring:
    - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: monitoring } }
  # The peers that receive traces.
  collector:
    - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: monitoring } }
  # The peers that may call the API. Unless the list is empty, it includes the namespaces with the label etcd-kloset/uses-api=true.
  # Default: any peer with `httpRoute` or `ingress`, otherwise only those namespaces.
  # apiUsers: [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: gateway } } }]

  # Additional egress rules for all pods.
  extraEgress: []

# The Prometheus Operator selects monitors and rules by label. kube-prometheus-stack usually expects `release: prometheus`.
serviceMonitor:
  enabled: false
  labels: { release: prometheus }
  interval: 30s
prometheusRule:
  enabled: false
  labels: { release: prometheus }
  # The address of your copy of docs/runbook.md, to which the alerts then link.
  runbookUrl: ''
# Creates a ConfigMap for Grafana's dashboard sidecar.
dashboard:
  enabled: false
  labels: { grafana_dashboard: '1' }
