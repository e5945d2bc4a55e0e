const TLS = '/etc/kubernetes/static-pod-certs';

/** The relevant parts of OpenShift's etcd manifest: a script that takes most settings from variables. */
const OPENSHIFT_ETCD = `apiVersion: v1
kind: Pod
metadata:
  name: etcd
  namespace: openshift-etcd
spec:
  containers:
  - name: etcdctl
    image: quay.io/openshift-release-dev/ocp-v4.0-art-dev@sha256:0f9d
    command: [/bin/bash, -c, "trap TERM INT; sleep infinity & wait"]
  - name: etcd
    image: quay.io/openshift-release-dev/ocp-v4.0-art-dev@sha256:0f9d
    command:
      - /bin/sh
      - -c
      - |
        #!/bin/sh
        set -euo pipefail

        etcdctl member list || true

        ETCD_INITIAL_CLUSTER=$(discover-etcd-initial-cluster \\
          --endpoints=\${ALL_ETCD_ENDPOINTS} \\
          --data-dir=/var/lib/etcd)
        export ETCD_INITIAL_CLUSTER

        time while [ -n "$(ss -Htan '( sport = 2379 or sport = 2380 )')" ]; do
          sleep 1
        done

        export ETCD_NAME=\${NODE_master_0_ETCD_NAME}
        env | grep ETCD | grep -v NODE

        set -x
        # ionice: etcd comes first
        exec nice -n -19 ionice -c2 -n0 etcd \\
          --logger=zap \\
          --initial-advertise-peer-urls=https://\${NODE_master_0_IP}:2380 \\
          --cert-file=${TLS}/secrets/etcd-all-certs/etcd-serving-master-0.crt \\
          --listen-client-urls=https://0.0.0.0:2379 \\
          --listen-metrics-urls=https://0.0.0.0:9978 ||  mv /etc/kubernetes/etcd-backup-dir/etcd-member.yaml /etc/kubernetes/manifests
    env:
    - { name: "ETCDCTL_CACERT", value: "${TLS}/configmaps/etcd-all-bundles/server-ca-bundle.crt" }
    - { name: "ETCDCTL_CERT", value: "${TLS}/secrets/etcd-all-certs/etcd-peer-master-0.crt" }
    - { name: "ETCDCTL_KEY", value: "${TLS}/secrets/etcd-all-certs/etcd-peer-master-0.key" }
    - { name: "ETCD_DATA_DIR", value: "/var/lib/etcd" }
    - { name: "NODE_master_0_ETCD_NAME", value: "master-0" }
    - { name: "NODE_master_0_IP", value: "10.0.0.1" }
    volumeMounts:
    - { mountPath: ${TLS}, name: cert-dir }
    - { mountPath: /var/lib/etcd/, name: data-dir }
  - name: etcd-metrics
    command: [/bin/sh, -c, "exec nice -n -18 etcd grpc-proxy start --endpoints https://10.0.0.1:9978"]
  volumes:
  - { hostPath: { path: /etc/kubernetes/static-pod-resources/etcd-certs }, name: cert-dir }
  - { hostPath: { path: /var/lib/etcd, type: "" }, name: data-dir }
`;

const API_SERVER = `apiVersion: v1
kind: Pod
metadata: { name: kube-apiserver, namespace: openshift-kube-apiserver }
spec:
  containers:
  - name: kube-apiserver
    command: [/bin/bash, -ec]
    args:
    - |
      LOCK=/var/log/kube-apiserver/.lock
      exec watch-termination --termination-touch-file=/var/log/.terminating -- hyperkube kube-apiserver --openshift-config=/etc/kubernetes/static-pod-resources/configmaps/config/config.yaml -v=2
    volumeMounts:
    - { mountPath: /etc/kubernetes/static-pod-resources, name: resource-dir }
  volumes:
  - { hostPath: { path: /etc/kubernetes/static-pod-resources/kube-apiserver-pod-7 }, name: resource-dir }
`;

const RESOURCES = '/etc/kubernetes/static-pod-resources';

export const OPENSHIFT_HOST = {
  '/etc/kubernetes/manifests/etcd-pod.yaml': OPENSHIFT_ETCD,
  '/etc/kubernetes/manifests/kube-apiserver-pod.yaml': API_SERVER,
  [`${RESOURCES}/kube-apiserver-pod-7/configmaps/config/config.yaml`]: `apiServerArguments:
  etcd-prefix: [kubernetes.io]
  etcd-servers: ['https://10.0.0.1:2379', 'https://localhost:2379']
  encryption-provider-config: [/etc/kubernetes/static-pod-resources/secrets/encryption-config/encryption-config]
`,
  [`${RESOURCES}/etcd-certs/configmaps/etcd-all-bundles/server-ca-bundle.crt`]: '',
  [`${RESOURCES}/etcd-certs/secrets/etcd-all-certs/etcd-peer-master-0.crt`]: '',
  [`${RESOURCES}/etcd-certs/secrets/etcd-all-certs/etcd-peer-master-0.key`]: '',
  '/var/lib/etcd/member/': '',
};
