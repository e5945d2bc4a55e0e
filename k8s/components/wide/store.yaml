# Generated from charts/etcd-kloset by tools/render-manifests.ts. Edit the chart instead.
# The store volume, which every node mounts. It must survive the loss of the clusters that are backed up.
# k8s/example/volume.yaml is an example.
#
# Mount NFS with actimeo=0 (mountOptions of the PersistentVolume or StorageClass). A backup is acknowledged when one pod lists
# the files that another pod wrote, and a cached listing can be a minute old. See docs/stores/local.md.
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
  accessModes: ['ReadWriteMany']
  # An empty name prevents the default storage class from provisioning a volume.
  storageClassName: ''
  volumeName: etcd-kloset-store
  resources: { requests: { storage: 500Gi } }
