/*
 * The join job is a DaemonSet, because each control-plane host offers its own member, also a host that is added later. A
 * running pod needs nothing from the API server: it has no token, no liveness probe, and no taint that evicts it.
 */
import { hash } from 'node:crypto';
import { type JsonObject, toYaml } from '@etcd-kloset/kubernetes';
import { type JoinKeyConfig } from '@etcd-kloset/platform';
import { buildHostMounts } from './join-host-mounts.ts';

interface ManifestOptions {
  readonly joinKey: JoinKeyConfig;
  readonly token: string;
  readonly apiUrl: string;
  /** The SHA-256 of the store's public key, in Base64. The job encrypts the host files for no other key. */
  readonly hostFilesKey: string;
  readonly cluster: string | undefined;
}

const NAME = 'etcd-kloset-join';
const NAME_CONFIG_MAP = 'etcd-kloset-cluster';
const READY_FILE = '/tmp/joined';
const labels = { 'app.kubernetes.io/name': NAME };
const metadata = { name: NAME, namespace: 'kube-system', labels };

/**
 * Starts the job again when the ConfigMap gets another name, which the kubelet would not do for a variable. A job that has
 * exited, as for the default name, is started again after a minute. A ConfigMap that disappears does not rename the cluster.
 */
const SUPERVISOR = `trap 'kill $job 2>/dev/null; wait $job; exit 0' TERM
read_name() { cat /cluster/name 2>/dev/null || echo "$name"; }
while :; do
  rm -f ${READY_FILE}
  name=$(read_name)
  ETCD_KLOSET_CLUSTER=$name etcd-kloset join --host-root /host &
  job=$!
  pauses=12
  while [ $pauses -gt 0 ] && [ "$(read_name)" = "$name" ]; do
    sleep 5 & wait $!
    kill -0 $job 2>/dev/null || { rm -f ${READY_FILE}; pauses=$((pauses - 1)); }
  done
  kill $job 2>/dev/null
  wait $job
done
`;

export function buildJoinManifest(options: ManifestOptions): string {
  const { joinKey, token, cluster } = options;
  const nameConfigMap = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { ...metadata, name: NAME_CONFIG_MAP },
    data: { name: cluster },
  };
  const stringData = { key: token, ...(joinKey.ca !== undefined && { 'ca.crt': joinKey.ca }) };
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata, stringData };
  // Another key or CA replaces the pods, so that `kubectl rollout status` tells whether they work.
  const annotations = { 'checksum/secret': hash('sha256', JSON.stringify(stringData)).slice(0, 16) };
  const daemonSet = {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata,
    spec: {
      selector: { matchLabels: labels },
      // The first pod may not be ready before a majority has joined, so a rollout of one pod at a time would never end.
      updateStrategy: { rollingUpdate: { maxUnavailable: '100%' } },
      template: { metadata: { labels, annotations }, spec: buildPodSpec(options) },
    },
  };
  // The name comes first, so that no job starts without it.
  return [...(cluster === undefined ? [] : [nameConfigMap]), secret, daemonSet]
    .map((object) => `---\n${toYaml(object as JsonObject)}`)
    .join('');
}

function buildPodSpec(options: ManifestOptions): JsonObject {
  const { image, imagePullSecrets, hostFolders } = options.joinKey;
  const { volumes, jobMounts, preparationMounts } = buildHostMounts(hostFolders);
  const restrictions = {
    allowPrivilegeEscalation: false,
    readOnlyRootFilesystem: true,
    capabilities: { drop: ['ALL'] },
  };
  const resources = { requests: { cpu: '5m', memory: '80Mi' }, limits: { memory: '256Mi' } };
  return {
    nodeSelector: { 'node-role.kubernetes.io/control-plane': '' },
    tolerations: [{ operator: 'Exists' }],
    priorityClassName: 'system-cluster-critical',
    // The job reaches etcd on the loopback address, and needs neither the pod network nor the cluster's DNS.
    hostNetwork: true,
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    securityContext: { seccompProfile: { type: 'RuntimeDefault' } },
    ...(imagePullSecrets.length > 0 && { imagePullSecrets: imagePullSecrets.map((name) => ({ name })) }),
    initContainers: [
      {
        name: 'create-mount-points',
        image: image!,
        command: ['true'],
        // The kubelet keeps these folders closed to other users than root.
        securityContext: { ...restrictions, runAsUser: 65532, runAsGroup: 65532 },
        resources,
        volumeMounts: preparationMounts,
      },
    ],
    containers: [
      {
        name: 'join',
        image: image!,
        command: ['/bin/sh', '-c'],
        args: [SUPERVISOR],
        env: listVariables(options),
        // The pod is ready once a round has succeeded, so `kubectl rollout status` tells whether the cluster has joined.
        readinessProbe: {
          exec: { command: ['test', '-e', READY_FILE] },
          periodSeconds: 10,
          timeoutSeconds: 5,
        },
        // Root owns the host's files, so it can read them without any capability.
        securityContext: { ...restrictions, runAsUser: 0 },
        resources,
        volumeMounts: [
          { name: 'tmp', mountPath: '/tmp' },
          { name: 'join', mountPath: '/join', readOnly: true },
          { name: 'cluster', mountPath: '/cluster', readOnly: true },
          ...jobMounts,
        ],
      },
    ],
    volumes: [
      { name: 'tmp', emptyDir: { sizeLimit: '64Mi' } },
      { name: 'join', secret: { secretName: NAME, defaultMode: 0o400 } },
      { name: 'cluster', configMap: { name: NAME_CONFIG_MAP, optional: true } },
      ...volumes,
    ],
  };
}

function listVariables({ joinKey: { env, ca }, apiUrl, hostFilesKey }: ManifestOptions): JsonObject[] {
  const variables = {
    ...env,
    ETCD_KLOSET_API: apiUrl,
    ETCD_KLOSET_API_KEY_FILE: '/join/key',
    ETCD_KLOSET_HOST_FILES_KEY: hostFilesKey,
    ETCD_KLOSET_READY_FILE: READY_FILE,
    ...(ca !== undefined && { SSL_CERT_FILE: '/join/ca.crt' }),
  };
  // Kubernetes expands `$(NAME)` and `$$`, which a proxy's password may contain.
  return Object.entries(variables).map(([name, value]) => ({ name, value: value.replaceAll('$', '$$$$') }));
}
