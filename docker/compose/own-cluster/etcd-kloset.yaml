# yaml-language-server: $schema=../../../docs/etcd-kloset.schema.json
# The configuration of the services under own-cluster.yml. The variables come from .env.
redis:
  url: redis://redis:6379

stores:
  main:
    url: '${STORE}'
    writerKeyFile: /etc/etcd-kloset/keys/writer.key
    maintenanceKeyFile: /etc/etcd-kloset/keeper/keeper.key
    # Only the drill worker (profile `drill`) mounts the owner key, and the API with downloads.yml.
    identityFile: /etc/etcd-kloset/owner/identity.txt

clusters:
  prod:
    store: main
    endpoints: ['${ETCD_ENDPOINT}']
    tls:
      caFile: /etc/etcd-kloset/secrets/clusters/ca.crt
      certFile: /etc/etcd-kloset/secrets/clusters/client.crt
      keyFile: /etc/etcd-kloset/secrets/clusters/client.key
    schedule: { cron: '${SCHEDULE}' }
    rpo: '${RPO}'
    follow: 1m

limits:
  spoolFolder: /var/spool/etcd-kloset

api:
  listen: { host: 0.0.0.0, port: 8080 }
  keys:
    - { name: admin, role: admin, hash: '${ADMIN_KEY_HASH}' }

secrets:
  folder: /etc/etcd-kloset/secrets/clusters

definitions:
  signingKeyFile: /etc/etcd-kloset/signing/signing.key
  publicKeyFile: /etc/etcd-kloset/keys/signing.key.pub

ops:
  host: 0.0.0.0
