# yaml-language-server: $schema=../../docs/etcd-kloset.schema.json
# The configuration that all services of the demo in docker-compose.yml share.
redis:
  url: redis://redis:6379

stores:
  main:
    url: /var/lib/etcd-kloset/store
    writerKeyFile: /etc/etcd-kloset/keys/writer.key
    # Only store-keeper mounts the maintenance key.
    maintenanceKeyFile: /etc/etcd-kloset/keeper/keeper.key
    # Only the drill worker (profile `drill`) mounts the owner key, and the API with downloads.yml.
    identityFile: /etc/etcd-kloset/owner/identity.txt
    # Without a retention policy, all snapshots are kept.
    # retention: { keepHourly: 48, keepDaily: 30, keepMonthly: 12 }
    # Uncomment the following lines after creating the stores of the profiles s3 and sftp. See docs/reference/compose.md
    # replicateTo: [s3, sftp]
  # s3:
  #   url: s3://etcd/store?endpoint=http://s3:7070
  #   writerKeyFile: /etc/etcd-kloset/keys/writer.key
  # sftp:
  #   url: sftp://kloset@sftp:2022/store
  #   sftp: { passwordFile: /etc/etcd-kloset/stores/sftp-password, knownHostsFile: /etc/etcd-kloset/stores/sftp-known-hosts }
  #   writerKeyFile: /etc/etcd-kloset/keys/writer.key

clusters:
  demo:
    store: main
    endpoints: ['http://etcd-1:2379', 'http://etcd-2:2379', 'http://etcd-3:2379']
    schedule: { cron: '*/15 * * * *' }
    rpo: 1h
    follow: 1m

limits:
  spoolFolder: /var/spool/etcd-kloset

api:
  listen: { host: 0.0.0.0, port: 8080 }
  keys:
    # store-init generates this key. Its hash is read from the file in ADMIN_KEY_HASH_FILE.
    - { name: admin, role: admin, hash: '${ADMIN_KEY_HASH}' }

secrets:
  folder: /etc/etcd-kloset/secrets/clusters

definitions:
  signingKeyFile: /etc/etcd-kloset/signing/signing.key
  publicKeyFile: /etc/etcd-kloset/keys/signing.key.pub

ops:
  host: 0.0.0.0
