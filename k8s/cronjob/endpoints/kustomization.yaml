# The CronJob connects to etcd over the network, with a client certificate from a Secret. It needs no privileges.
#
# Create this Secret as docs/reference/kustomize.md describes, and renew it before the certificate expires:
#   etcd-kloset-etcd-client   ca.crt, client.crt, client.key
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: etcd-kloset-backup
resources: [../base]
patches:
  - patch: |
      apiVersion: batch/v1
      kind: CronJob
      metadata: { name: etcd-backup }
      spec:
        jobTemplate:
          spec:
            template:
              spec:
                containers:
                  - name: backup
                    env:
                      - { name: ETCDCTL_ENDPOINTS, value: 'https://etcd.example.internal:2379' }
                      - { name: ETCDCTL_CACERT, value: /etc/etcd-kloset/etcd/ca.crt }
                      - { name: ETCDCTL_CERT, value: /etc/etcd-kloset/etcd/client.crt }
                      - { name: ETCDCTL_KEY, value: /etc/etcd-kloset/etcd/client.key }
                    volumeMounts:
                      - { name: etcd, mountPath: /etc/etcd-kloset/etcd, readOnly: true }
                volumes:
                  - { name: etcd, secret: { secretName: etcd-kloset-etcd-client, defaultMode: 0440 } }
