# A Redis with the settings that the services require (noeviction, append-only file). It is a single instance: the services
# wait while it restarts. Losing its data loses no backup.
#
# Create this Secret as docs/reference/kustomize.md describes:
#   etcd-kloset-redis   users.acl: user default on #<SHA-256 of the password> ~* &* +@all
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: etcd-kloset
labels:
  - pairs: { app.kubernetes.io/part-of: etcd-kloset }
    includeTemplates: true
resources:
  - redis.yaml
configMapGenerator:
  - name: etcd-kloset-redis-config
    files: [redis.conf]
