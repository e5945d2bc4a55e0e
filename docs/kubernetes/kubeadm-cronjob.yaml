# An hourly backup of kubeadm's etcd to S3 as a CronJob, without a custom image. Unpack the release archive in
# /opt/etcd-kloset on the control-plane host that is named below. First create the Secret:
#   kubectl -n kube-system create secret generic etcd-kloset --from-file=writer.key --from-file=aws
apiVersion: batch/v1
kind: CronJob
metadata: { name: etcd-backup, namespace: kube-system }
spec:
  schedule: '17 * * * *'
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      podFailurePolicy: # Exit code 3: the snapshot is stored, but doubtful. A retry would not help.
        rules: [{ action: FailJob, onExitCodes: { operator: In, values: [3] } }]
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          hostNetwork: true
          # Set this to the host that has the program.
          nodeSelector: { kubernetes.io/hostname: node-1 }
          tolerations: [{ key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule }]
          containers:
            - name: backup
              image: debian:stable-slim
              command: [/opt/etcd-kloset/etcd-kloset, backup]
              env:
                # Set your store and cluster name.
                - { name: ETCD_KLOSET_STORE, value: 's3://etcd-backups/prod?region=eu-central-1' }
                - { name: ETCD_KLOSET_CLUSTER, value: prod }
                - { name: ETCD_KLOSET_FULL_EVERY, value: 1d }
                - { name: ETCD_KLOSET_KEY_FILE, value: /keys/writer.key }
                - { name: AWS_SHARED_CREDENTIALS_FILE, value: /keys/aws }
                - { name: ETCD_KLOSET_ATTACH_PRESET, value: kubeadm }
                - { name: ETCD_KLOSET_ATTACH_ROOT, value: /host }
                - { name: ETCD_KLOSET_SPOOL_DIR, value: /spool }
                - { name: ETCD_KLOSET_CACHE_DIR, value: /spool/cache }
                - { name: ETCDCTL_ENDPOINTS, value: 'https://127.0.0.1:2379' }
                - { name: ETCDCTL_CACERT, value: /host/etc/kubernetes/pki/etcd/ca.crt }
                - { name: ETCDCTL_CERT, value: /host/etc/kubernetes/pki/etcd/healthcheck-client.crt }
                - { name: ETCDCTL_KEY, value: /host/etc/kubernetes/pki/etcd/healthcheck-client.key }
              volumeMounts:
                - { name: program, mountPath: /opt/etcd-kloset, readOnly: true }
                - { name: kubernetes, mountPath: /host/etc/kubernetes, readOnly: true }
                - { name: kubelet, mountPath: /host/var/lib/kubelet, readOnly: true }
                # The debian image has no CA certificates.
                - { name: authorities, mountPath: /etc/ssl/certs, readOnly: true }
                - { name: keys, mountPath: /keys, readOnly: true }
                - { name: spool, mountPath: /spool }
          volumes:
            - { name: program, hostPath: { path: /opt/etcd-kloset, type: Directory } }
            - { name: kubernetes, hostPath: { path: /etc/kubernetes, type: Directory } }
            - { name: kubelet, hostPath: { path: /var/lib/kubelet, type: Directory } }
            - { name: authorities, hostPath: { path: /etc/ssl/certs, type: Directory } }
            - { name: keys, secret: { secretName: etcd-kloset, defaultMode: 0400 } }
            # Needs space for the whole database. An in-memory volume would count against the pod's memory.
            - { name: spool, emptyDir: {} }
