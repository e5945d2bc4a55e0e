# Moves the store of ../endpoints or ../control-plane to S3, and removes the volume.
#
# Unless the pod has a cloud identity, create this Secret as docs/reference/kustomize.md describes:
#   etcd-kloset-s3   access-key-id, secret-access-key
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - network-policy.yaml
patches:
  # Set your own store URL here.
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
                      - { name: ETCD_KLOSET_STORE, value: 's3://etcd-backups/main?region=eu-central-1' }
                      - { name: ETCD_KLOSET_CACHE_DIR, value: /var/spool/etcd-kloset/cache }
                      - name: AWS_ACCESS_KEY_ID
                        valueFrom: { secretKeyRef: { name: etcd-kloset-s3, key: access-key-id, optional: true } }
                      - name: AWS_SECRET_ACCESS_KEY
                        valueFrom: { secretKeyRef: { name: etcd-kloset-s3, key: secret-access-key, optional: true } }
                    volumeMounts:
                      - { mountPath: /var/lib/etcd-kloset, $patch: delete }
                volumes:
                  - { name: store, $patch: delete }
  - patch: |
      apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: etcd-kloset-store }
      $patch: delete
