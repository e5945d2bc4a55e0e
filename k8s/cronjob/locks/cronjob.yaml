apiVersion: v1
kind: ServiceAccount
metadata: { name: locks-keeper }
automountServiceAccountToken: false
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: locks-keeper
  labels: &labels { app.kubernetes.io/name: etcd-kloset, app.kubernetes.io/component: locks-keeper }
spec:
  # New backups get the whole lock period only if the job runs daily.
  schedule: '43 3 * * *'
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 21600
  successfulJobsHistoryLimit: 3
  failedJobsHistoryLimit: 3
  jobTemplate:
    spec:
      # A retry continues where the failed run stopped.
      backoffLimit: 4
      activeDeadlineSeconds: 14400
      template:
        metadata:
          labels: *labels
        spec:
          restartPolicy: Never
          serviceAccountName: locks-keeper
          automountServiceAccountToken: false
          enableServiceLinks: false
          terminationGracePeriodSeconds: 30
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            runAsGroup: 65532
            fsGroup: 65532
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: locks
              image: etcd-kloset/cli
              args: [locks, extend, --json]
              env:
                # Set your own URL. Its lock= parameter must match the one in the writers' URL.
                - {
                    name: ETCD_KLOSET_STORE,
                    value: 's3://etcd-backups/main?region=eu-central-1&lock=compliance:30d',
                  }
                # This Secret is not needed if the pod has a cloud identity.
                - name: AWS_ACCESS_KEY_ID
                  valueFrom:
                    secretKeyRef: { name: etcd-kloset-locks-keeper, key: access-key-id, optional: true }
                - name: AWS_SECRET_ACCESS_KEY
                  valueFrom:
                    secretKeyRef: { name: etcd-kloset-locks-keeper, key: secret-access-key, optional: true }
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              resources:
                requests: { cpu: 100m, memory: 128Mi, ephemeral-storage: 16Mi }
                limits: { memory: 512Mi, ephemeral-storage: 320Mi }
              volumeMounts:
                - { name: tmp, mountPath: /tmp }
          volumes:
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
metadata: { name: to-s3 }
spec:
  podSelector: { matchLabels: { app.kubernetes.io/component: locks-keeper } }
  policyTypes: [Egress]
  egress:
    - ports: [{ protocol: TCP, port: 443 }]
    # Allows the EKS Pod Identity agent.
    - to:
        - ipBlock: { cidr: 169.254.170.23/32 }
        - ipBlock: { cidr: 'fd00:ec2::23/128' }
      ports: [{ protocol: TCP, port: 80 }]
    # DNS is allowed to any address, because no selector matches a node-local cache.
    - ports:
        - { protocol: UDP, port: 53 }
        - { protocol: TCP, port: 53 }
