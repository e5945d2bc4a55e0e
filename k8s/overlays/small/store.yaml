# Generated from charts/etcd-kloset by tools/render-manifests.ts. Edit the chart instead.
# The store volume, which one node mounts. It must not share etcd's disk, and must survive the loss of the cluster.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: etcd-kloset-store
  labels:
    app.kubernetes.io/name: etcd-kloset
  # Neither Helm nor Argo CD may delete the backups.
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  accessModes: ['ReadWriteOnce']
  resources: { requests: { storage: 50Gi } }
