# The services, without a store volume and without Redis. ../overlays/small and ../overlays/large add the volume,
# ../overlays/s3 needs none, and ../overlays/redis adds a Redis.
#
# tools/render-manifests.ts generates the other files here, except the namespace, from charts/etcd-kloset.
#
# Create these Secrets as docs/reference/kustomize.md describes:
#   etcd-kloset-redis          url: redis://user:password@host:6379
#   etcd-kloset-api-keys       admin-hash, from `etcd-kloset services api-key`
#   etcd-kloset-writer-key     writer.key, from `etcd-kloset keys writer`
#   etcd-kloset-definitions    signing.key and signing.key.pub, from `etcd-kloset services signing-key`
#   etcd-kloset-etcd-clients   the certificates and passwords of the clusters. Beyond 1 MiB, add etcd-kloset-etcd-clients-2 to -5.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: etcd-kloset
labels:
  - pairs: { app.kubernetes.io/part-of: etcd-kloset }
    includeTemplates: true
resources:
  - namespace.yaml
  - services.yaml
  - network-policies.yaml
# A configuration change gives the ConfigMap a new name, which restarts the pods.
configMapGenerator:
  - name: etcd-kloset-config
    files: [etcd-kloset.yaml]
