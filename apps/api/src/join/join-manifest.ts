/*
 * The join job is a DaemonSet, because its pod starts as soon as the manifest is applied, a control-plane host is added, or
 * a cluster is recovered. With a CronJob, all endpoints in a definition could be gone before the next run.
 */
import { type JsonObject, toYaml } from '@etcd-kloset/kubernetes';
import { type JoinKeyConfig } from '@etcd-kloset/platform';

interface ManifestOptions {
  readonly joinKey: JoinKeyConfig;
  readonly token: string;
  readonly apiUrl: string;
  readonly cluster: string | undefined;
}

const NAME = 'etcd-kloset-join';
const NAME_CONFIG_MAP = 'etcd-kloset-cluster';
const labels = { 'app.kubernetes.io/name': NAME };
const metadata = { name: NAME, namespace: 'kube-system', labels };

/** Only the shell stays in memory between rounds. An upgrade or a renewal of the certificates starts the next round at once. */
const ROUNDS = `trap 'exit 0' TERM
while :; do
  touch /tmp/round
  ETCD_KLOSET_CLUSTER=$(cat /cluster/name 2>/dev/null) etcd-kloset join --host-root /host &
  if wait $!; then touch /tmp/joined; pauses=30; else pauses=6; fi
  while [ $pauses -gt 0 ]; do
    sleep 10 & wait
    pauses=$((pauses - 1))
    [ -z "$(find /host/etc/kubernetes/manifests/ /host/etc/kubernetes/pki/ -newer /tmp/round 2>/dev/null)" ] || break
  done
done
`;

export function buildJoinManifest({ joinKey, token, apiUrl, cluster }: ManifestOptions): string {
  const nameConfigMap = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { ...metadata, name: NAME_CONFIG_MAP },
    data: { name: cluster },
  };
  const secret = {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata,
    stringData: { key: token, ...(joinKey.ca !== undefined && { 'ca.crt': joinKey.ca }) },
  };
  const daemonSet = {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata,
    spec: {
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: buildPodSpec(joinKey, apiUrl) },
    },
  };
  // The name comes first, so that no round runs without it.
  return [...(cluster === undefined ? [] : [nameConfigMap]), secret, daemonSet]
    .map((object) => `---\n${toYaml(object as JsonObject)}`)
    .join('');
}

function buildPodSpec({ image, ca, hostFolders }: JoinKeyConfig, apiUrl: string): JsonObject {
  const folders = [...new Set(['/etc', '/var/lib/kubelet', ...hostFolders])];
  return {
    nodeSelector: { 'node-role.kubernetes.io/control-plane': '' },
    tolerations: [{ operator: 'Exists' }],
    priorityClassName: 'system-cluster-critical',
    // The job reaches etcd on the loopback address, and needs neither the pod network nor the cluster's DNS.
    hostNetwork: true,
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    securityContext: { seccompProfile: { type: 'RuntimeDefault' } },
    containers: [
      {
        name: 'join',
        image: image!,
        command: ['/bin/sh', '-c'],
        args: [ROUNDS],
        env: [
          { name: 'ETCD_KLOSET_API', value: apiUrl },
          { name: 'ETCD_KLOSET_API_KEY_FILE', value: '/join/key' },
          ...(ca === undefined ? [] : [{ name: 'SSL_CERT_FILE', value: '/join/ca.crt' }]),
        ],
        // The pod is ready once a round has succeeded, so `kubectl rollout status` tells whether the cluster has joined.
        startupProbe: {
          exec: { command: ['test', '-e', '/tmp/joined'] },
          periodSeconds: 5,
          timeoutSeconds: 5,
          failureThreshold: 720,
        },
        // Root owns the host's files, so it can read them without any capability.
        securityContext: {
          runAsUser: 0,
          allowPrivilegeEscalation: false,
          readOnlyRootFilesystem: true,
          capabilities: { drop: ['ALL'] },
        },
        resources: { requests: { cpu: '5m', memory: '32Mi' }, limits: { memory: '256Mi' } },
        volumeMounts: [
          { name: 'tmp', mountPath: '/tmp' },
          { name: 'join', mountPath: '/join', readOnly: true },
          { name: 'cluster', mountPath: '/cluster', readOnly: true },
          ...folders.map((folder, index) => ({
            name: `host-${index}`,
            mountPath: `/host${folder}`,
            readOnly: true,
          })),
          // An empty folder hides the volumes of the node's pods, which a read-only mount of their parent would leave writable.
          ...['pods', 'plugins'].map((folder) => ({
            name: 'empty',
            mountPath: `/host/var/lib/kubelet/${folder}`,
            readOnly: true,
          })),
        ],
      },
    ],
    volumes: [
      ...['tmp', 'empty'].map((name) => ({ name, emptyDir: { sizeLimit: '64Mi' } })),
      { name: 'join', secret: { secretName: NAME, defaultMode: 0o400 } },
      { name: 'cluster', configMap: { name: NAME_CONFIG_MAP, optional: true } },
      ...folders.map((path, index) => ({ name: `host-${index}`, hostPath: { path, type: 'Directory' } })),
    ],
  };
}
