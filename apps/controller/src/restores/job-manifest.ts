import { ALLOW_HTTP_VARIABLE } from '@etcd-kloset/errors';
import { type EtcdAccess, type RestoreTask, type TicketSource } from '@etcd-kloset/kubernetes';
import { type ControllerConfig } from '@etcd-kloset/platform';
import { type TicketRequest } from '../api/kloset-api.ts';
import { type NodeSelectorTerm } from '../kube/workloads.ts';
import { GROUP, VERSION } from '../resources/api-group.ts';
import { type TargetSpec } from '../resources/backup-target.ts';
import { type Plan, type RestoreRun } from '../resources/restore-run.ts';
import { listSecretReferences, toClusterDefinition } from '../resources/target-schema.ts';
import { HOSTNAME } from './placement.ts';

/** The user of the product's image. */
export const IMAGE_USER = 65532;
/** The label with the run's UID, on its Jobs and their pods. */
export const RUN_LABEL = `${GROUP}/restore-run`;
export const VOLUME_MOUNT = '/volume';
const SECRETS_MOUNT = '/secrets';
/** The entry of a ticket's Secret with the CA certificates that verify the API. */
export const API_CA_ENTRY = 'api-ca.crt';

export interface PlanContext {
  readonly config: ControllerConfig;
  readonly run: RestoreRun;
  readonly plan: Plan;
}

export interface JobDescription {
  /** The suffix of the Job's name, which is unique within a RestoreRun. */
  readonly suffix: string;
  readonly task: RestoreTask;
  /** The restore point that the Job downloads, if any. */
  readonly download?: TicketRequest & { readonly snapshot: string };
  /** The claim to mount at {@link VOLUME_MOUNT}, and the node selector terms where its volume must be. */
  readonly volume?: { readonly claim: string; readonly nodes: readonly NodeSelectorTerm[] | undefined };
}

interface JobManifest {
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly backoffLimit: number;
    readonly template: { readonly metadata: object; readonly spec: object };
  };
}

/** The name of a Job, and of the Secret with its ticket. It fits the 63 characters of a label. */
export function buildJobName({ run, plan }: PlanContext, suffix: string): string {
  return `${run.metadata.name.slice(0, 30).replaceAll('.', '-')}-${plan.id.slice(0, 6)}-${suffix}`;
}

/** The metadata of an object that Kubernetes deletes together with the run. */
export function buildOwnedMetadata(
  { metadata: { name: runName, uid } }: RestoreRun,
  name: string,
): { readonly name: string; readonly labels: object; readonly ownerReferences: object[] } {
  const ownerReferences = [{ apiVersion: `${GROUP}/${VERSION}`, kind: 'RestoreRun', name: runName, uid }];
  return { name, labels: { [RUN_LABEL]: uid }, ownerReferences };
}

export function buildTicketSource({ config }: PlanContext): TicketSource {
  return {
    apiUrl: config.restores.apiUrl ?? config.apiUrl,
    caFile: config.apiPublicKeyFile === undefined ? undefined : `${SECRETS_MOUNT}/${API_CA_ENTRY}`,
    ticketFile: `${SECRETS_MOUNT}/ticket`,
    scratchFolder: '/tmp',
  };
}

export function buildEtcdAccess({ plan }: PlanContext): EtcdAccess {
  const spec = plan.destination.connection as TargetSpec;
  return toClusterDefinition(spec, ({ field }) => `${SECRETS_MOUNT}/${field}`) as unknown as EtcdAccess;
}

/** Builds a Job that has no access to Kubernetes. It meets the Pod Security level `restricted`, or `baseline` if it runs as root. */
export function buildJob(
  context: PlanContext,
  { suffix: jobNameSuffix, task, download: downloadTicketRequest, volume }: JobDescription,
): JobManifest {
  const { config, run, plan } = context;
  const { image, imagePullSecrets, jobMemory } = config.restores;
  const name = buildJobName(context, jobNameSuffix);
  const ticketEntries = config.apiPublicKeyFile === undefined ? ['ticket'] : ['ticket', API_CA_ENTRY];
  const secretProjections = [
    ...listSecretReferences(plan.destination.connection as TargetSpec),
    ...(downloadTicketRequest === undefined
      ? []
      : ticketEntries.map((key) => ({ secretName: name, key, field: key }))),
  ].map(({ secretName, key, field }) => ({ secret: { name: secretName, items: [{ key, path: field }] } }));
  const volumes = [
    { name: 'scratch', mountPath: '/tmp', source: { emptyDir: {} } },
    ...(secretProjections.length === 0
      ? []
      : [
          {
            name: 'secrets',
            mountPath: SECRETS_MOUNT,
            source: { projected: { sources: secretProjections, defaultMode: 0o440 } },
          },
        ]),
    ...(volume === undefined
      ? []
      : [
          {
            name: 'data',
            mountPath: VOLUME_MOUNT,
            source: { persistentVolumeClaim: { claimName: volume.claim } },
          },
        ]),
  ];
  const isRoot = plan.pod.securityContext?.runAsUser === 0;
  const allowedHttpHosts = process.env[ALLOW_HTTP_VARIABLE];
  const container = {
    name: 'restore',
    image,
    command: ['etcd-kloset', 'restore-job', JSON.stringify({ ...task, resultFile: '/dev/termination-log' })],
    env:
      allowedHttpHosts === undefined ? undefined : [{ name: ALLOW_HTTP_VARIABLE, value: allowedHttpHosts }],
    // The last lines of the log become the error in the run's status.
    terminationMessagePolicy: 'FallbackToLogsOnError',
    securityContext: {
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      // A Job that runs as root gets these capabilities, because the root directory of a new volume may belong to another user.
      capabilities: { drop: ['ALL'], add: isRoot ? ['CHOWN', 'DAC_OVERRIDE'] : undefined },
    },
    resources: { requests: { cpu: '100m', memory: '128Mi' }, limits: { memory: jobMemory } },
    volumeMounts: volumes.map(({ name: volumeName, mountPath }) => ({ name: volumeName, mountPath })),
  };
  const spec = {
    ...plan.pod,
    restartPolicy: 'Never',
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    securityContext: {
      ...plan.pod.securityContext,
      runAsNonRoot: !isRoot,
      seccompProfile: { type: 'RuntimeDefault' },
    },
    imagePullSecrets: [
      ...(plan.pod.imagePullSecrets ?? []),
      ...imagePullSecrets.map((secret) => ({ name: secret })),
    ],
    affinity: buildAffinity(context, volume),
    containers: [container],
    volumes: volumes.map(({ name: volumeName, source }) => ({ name: volumeName, ...source })),
  };
  const labels = { 'app.kubernetes.io/name': 'etcd-kloset-restore', [RUN_LABEL]: run.metadata.uid };
  return {
    metadata: buildOwnedMetadata(run, name),
    spec: { backoffLimit: task.task === 'verify-cluster' ? 0 : 1, template: { metadata: { labels }, spec } },
  };
}

/**
 * A volume is created where its first pod runs, so a Job must run where the plan wants the volume. Within that limit,
 * pod anti-affinity separates the Jobs from each other, and not from the etcd members, which are still running.
 */
function buildAffinity({ run, plan }: PlanContext, volume: JobDescription['volume']): object {
  const { nodeAffinity, podAntiAffinity } = plan.pod.affinity ?? {};
  const requiredNodeAffinity = nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  // A node must match one term of each list, and all requirements of a term.
  const nodeSelectorTerms = volume?.nodes?.flatMap((volumeTerm) =>
    (requiredNodeAffinity?.nodeSelectorTerms ?? [{}]).map((term) => ({
      matchExpressions: [...(volumeTerm.matchExpressions ?? []), ...(term.matchExpressions ?? [])],
      matchFields: [...(volumeTerm.matchFields ?? []), ...(term.matchFields ?? [])],
    })),
  );
  const labelSelector = { matchLabels: { [RUN_LABEL]: run.metadata.uid } };
  const antiAffinityTerms =
    volume === undefined ? [] : (podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? []);
  return {
    nodeAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms === undefined ? requiredNodeAffinity : { nodeSelectorTerms },
    },
    podAntiAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: antiAffinityTerms.map(({ topologyKey }) => ({
        topologyKey,
        labelSelector,
      })),
      preferredDuringSchedulingIgnoredDuringExecution: [
        { weight: 100, podAffinityTerm: { topologyKey: HOSTNAME, labelSelector } },
      ],
    },
  };
}
