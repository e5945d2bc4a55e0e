apiVersion: v1
kind: ServiceAccount
metadata: { name: etcd-backup }
automountServiceAccountToken: false
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: etcd-backup
  labels: &labels { app.kubernetes.io/name: etcd-kloset, app.kubernetes.io/component: etcd-backup }
spec:
  # This avoids the full hour, when many other jobs start.
  schedule: '17 * * * *'
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 1800
  successfulJobsHistoryLimit: 3
  failedJobsHistoryLimit: 3
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 3000
      # Exit code 3 means that the snapshot is stored but doubtful. A retry would not change that.
      podFailurePolicy:
        rules:
          - action: FailJob
            onExitCodes: { containerName: backup, operator: In, values: [3] }
      template:
        metadata:
          labels: *labels
        spec:
          restartPolicy: Never
          serviceAccountName: etcd-backup
          automountServiceAccountToken: false
          enableServiceLinks: false
          terminationGracePeriodSeconds: 60
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            runAsGroup: 65532
            fsGroup: 65532
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: backup
              image: etcd-kloset/cli
              args: [backup, --json]
              env:
                - { name: ETCD_KLOSET_STORE, value: /var/lib/etcd-kloset/store }
                - { name: ETCD_KLOSET_CLUSTER, value: prod }
                - { name: ETCD_KLOSET_WRITER_KEY_FILE, value: /etc/etcd-kloset/keys/writer.key }
                - { name: ETCD_KLOSET_SPOOL_DIR, value: /var/spool/etcd-kloset }
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              resources:
                requests: { cpu: 500m, memory: 384Mi, ephemeral-storage: 2Gi }
                limits: { memory: 1Gi, ephemeral-storage: 11Gi }
              volumeMounts:
                - { name: store, mountPath: /var/lib/etcd-kloset }
                - { name: keys, mountPath: /etc/etcd-kloset/keys, readOnly: true }
                - { name: spool, mountPath: /var/spool/etcd-kloset }
                - { name: tmp, mountPath: /tmp }
          volumes:
            - { name: store, persistentVolumeClaim: { claimName: etcd-kloset-store } }
            - { name: keys, secret: { secretName: etcd-kloset-writer-key, defaultMode: 0440 } }
            # The spool, on the node's disk, must hold the whole database.
            - { name: spool, emptyDir: { sizeLimit: 10Gi } }
            - { name: tmp, emptyDir: { sizeLimit: 256Mi } }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: default-deny }
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: to-etcd }
spec:
  podSelector: { matchLabels: { app.kubernetes.io/component: etcd-backup } }
  policyTypes: [Egress]
  egress:
    - ports: [{ protocol: TCP, port: 2379 }]
    # DNS is allowed to any address, because no selector matches a node-local cache.
    - ports:
        - { protocol: UDP, port: 53 }
        - { protocol: TCP, port: 53 }
