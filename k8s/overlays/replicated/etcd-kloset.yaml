# yaml-language-server: $schema=../../../docs/etcd-kloset.schema.json
redis:
  urlFile: /etc/etcd-kloset/redis/url

stores:
  main:
    url: /var/lib/etcd-kloset/store
    writerKeyFile: /etc/etcd-kloset/keys/writer.key
    replicateTo: [offsite, vault]
  offsite:
    url: s3://example-backups/etcd?region=eu-central-1
    s3:
      accessKeyIdFile: /etc/etcd-kloset/stores/s3-access-key-id
      secretAccessKeyFile: /etc/etcd-kloset/stores/s3-secret-access-key
    writerKeyFile: /etc/etcd-kloset/keys/writer.key
  vault:
    url: sftp://backup@vault.example.net/srv/etcd
    sftp:
      identityFile: /etc/etcd-kloset/stores/sftp-key
      knownHostsFile: /etc/etcd-kloset/stores/sftp-known-hosts
    writerKeyFile: /etc/etcd-kloset/keys/writer.key

# Clusters can also be registered through the API, which restarts nothing.
clusters:
  prod:
    store: main
    endpoints: ['https://etcd.example.internal:2379']
    tls:
      caFile: /etc/etcd-kloset/secrets/clusters/prod-ca.crt
      certFile: /etc/etcd-kloset/secrets/clusters/prod-client.crt
      keyFile: /etc/etcd-kloset/secrets/clusters/prod-client.key
    schedule: { cron: '17 * * * *', jitter: 10m }
    rpo: 2h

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

replication:
  lagAfter: 1h
