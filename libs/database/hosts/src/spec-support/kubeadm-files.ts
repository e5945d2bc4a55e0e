/** Manifests in the form that kubeadm writes. */
export const KUBEADM_ETCD = `apiVersion: v1
kind: Pod
metadata:
  annotations:
    kubeadm.kubernetes.io/etcd.advertise-client-urls: https://10.0.0.1:2379
  labels:
    component: etcd
    tier: control-plane
  name: etcd
  namespace: kube-system
spec:
  containers:
  - command:
    - etcd
    - --advertise-client-urls=https://10.0.0.1:2379
    - --cert-file=/etc/kubernetes/pki/etcd/server.crt
    - --client-cert-auth=true
    - --data-dir=/var/lib/etcd
    - --experimental-initial-corrupt-check=true
    - --initial-advertise-peer-urls=https://10.0.0.1:2380
    - --initial-cluster=node-1=https://10.0.0.1:2380
    - --key-file=/etc/kubernetes/pki/etcd/server.key
    - --listen-client-urls=https://127.0.0.1:2379,https://10.0.0.1:2379
    - --listen-metrics-urls=http://127.0.0.1:2381
    - --listen-peer-urls=https://10.0.0.1:2380
    - --name=node-1
    - --peer-client-cert-auth=true
    - --snapshot-count=10000
    - --trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt
    image: registry.k8s.io/etcd:3.5.16-0
    name: etcd
    volumeMounts:
    - mountPath: /var/lib/etcd
      name: etcd-data
    - mountPath: /etc/kubernetes/pki/etcd
      name: etcd-certs
  hostNetwork: true
  volumes:
  - hostPath:
      path: /etc/kubernetes/pki/etcd
      type: DirectoryOrCreate
    name: etcd-certs
  - hostPath:
      path: /var/lib/etcd
      type: DirectoryOrCreate
    name: etcd-data
status: {}
`;

export const KUBEADM_API_SERVER = `apiVersion: v1
kind: Pod
metadata:
  name: kube-apiserver
  namespace: kube-system
spec:
  containers:
  - command:
    - kube-apiserver
    - --advertise-address=10.0.0.1
    - --encryption-provider-config=/etc/kubernetes/enc/enc.yaml
    - --etcd-cafile=/etc/kubernetes/pki/etcd/ca.crt
    - --etcd-certfile=/etc/kubernetes/pki/apiserver-etcd-client.crt
    - --etcd-keyfile=/etc/kubernetes/pki/apiserver-etcd-client.key
    - --etcd-servers=https://127.0.0.1:2379
    image: registry.k8s.io/kube-apiserver:v1.31.4
    name: kube-apiserver
    volumeMounts:
    - mountPath: /etc/kubernetes/pki
      name: k8s-certs
    - mountPath: /etc/kubernetes/enc
      name: enc
  volumes:
  - hostPath:
      path: /etc/kubernetes/pki
    name: k8s-certs
  - hostPath:
      path: /etc/kubernetes/encryption
    name: enc
`;

/** Returns the manifest of kube-scheduler or kube-controller-manager. */
function controlPlaneManifest(name: string): string {
  return `apiVersion: v1
kind: Pod
metadata:
  name: ${name}
  namespace: kube-system
spec:
  containers:
  - command: [${name}, --kubeconfig=/etc/kubernetes/${name}.conf]
    image: registry.k8s.io/${name}:v1.31.4
    name: ${name}
`;
}

const PKI = '/etc/kubernetes/pki';

/** A control-plane host as `kubeadm init` leaves it. */
export const KUBEADM_HOST = {
  '/etc/kubernetes/manifests/etcd.yaml': KUBEADM_ETCD,
  '/etc/kubernetes/manifests/kube-apiserver.yaml': KUBEADM_API_SERVER,
  '/etc/kubernetes/manifests/kube-controller-manager.yaml': controlPlaneManifest('kube-controller-manager'),
  '/etc/kubernetes/manifests/kube-scheduler.yaml': controlPlaneManifest('kube-scheduler'),
  '/var/lib/kubelet/config.yaml': 'kind: KubeletConfiguration\nstaticPodPath: /etc/kubernetes/manifests\n',
  '/var/lib/etcd/member/snap/': '',
  [`${PKI}/etcd/ca.crt`]: '',
  [`${PKI}/etcd/healthcheck-client.crt`]: '',
  [`${PKI}/etcd/healthcheck-client.key`]: '',
  [`${PKI}/etcd/server.crt`]: '',
  [`${PKI}/etcd/server.key`]: '',
  [`${PKI}/apiserver-etcd-client.crt`]: '',
  [`${PKI}/apiserver-etcd-client.key`]: '',
};
