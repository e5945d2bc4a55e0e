# The store can be shared with the services, through a second PersistentVolume (k8s/example/cronjob/volume.yaml). It must
# survive the loss of this cluster. Mount NFS with actimeo=0. All files in the store belong to uid 65532, so never back up
# into it as another user.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: etcd-kloset-store
  annotations:
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  accessModes: [ReadWriteMany]
  # Set your own class. An empty name prevents the default storage class from provisioning a volume.
  storageClassName: ''
  volumeName: etcd-kloset-backup-store
  resources: { requests: { storage: 50Gi } }
