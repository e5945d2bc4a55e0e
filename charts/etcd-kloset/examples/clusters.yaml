# A cluster with client certificates, which are keys of the Secret etcd-kloset-etcd-clients.
config:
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
