import { type KubeObject } from '../kube-object.ts';
import { formatIsoTime, encodeObjectMeta, encodeTime } from '../metadata.ts';
import {
  mapField,
  type Message,
  varintField,
  encodeStorageEnvelope,
  textField,
  repeatedField,
} from '../protobuf.ts';
import {
  appLabels,
  chartVersion,
  formatImageReference,
  generatePodTemplateHash,
  uidFromSeed,
} from './common.ts';
import { encodePodTemplate } from './pod-template.ts';

/** apps/v1 Deployment. */
export function encodeDeploymentValue(deployment: KubeObject): Buffer {
  const { app } = deployment;
  const encodedMetadata = encodeObjectMeta({
    name: deployment.name,
    namespace: deployment.namespace,
    uid: uidFromSeed(deployment.seed),
    generation: app.revision,
    created: deployment.created,
    labels: appLabels(app),
    annotations: {
      'deployment.kubernetes.io/revision': String(app.revision),
      'meta.helm.sh/release-name': app.name,
      'meta.helm.sh/release-namespace': app.namespace,
      'kubectl.kubernetes.io/last-applied-configuration': buildLastAppliedConfiguration(deployment),
    },
    managed: [
      { manager: 'helm', apiVersion: 'apps/v1', time: deployment.created, fields: HELM_FIELDS },
      {
        manager: 'kube-controller-manager',
        apiVersion: 'apps/v1',
        time: deployment.changedAt,
        fields: CONTROLLER_FIELDS,
        subresource: 'status',
      },
    ],
  });
  const strategy =
    textField(1, 'RollingUpdate') +
    textField(2, textField(1, varintField(1, 1)) + textField(2, varintField(1, 1)));
  const spec = [
    varintField(1, app.replicas),
    textField(2, mapField(1, { 'app.kubernetes.io/name': app.name })),
    textField(
      3,
      encodePodTemplate(app, app.revision, encodeObjectMeta({ ...EMPTY, labels: appLabels(app) })),
    ),
    textField(4, strategy) + varintField(5, 0) + varintField(6, 10) + varintField(9, 600),
  ].join('');
  const status = [
    varintField(1, app.revision) +
      varintField(2, app.replicas) +
      varintField(3, app.replicas) +
      varintField(4, app.replicas),
    repeatedField(6, [
      encodeDeploymentCondition(
        'Available',
        'MinimumReplicasAvailable',
        'Deployment has minimum availability.',
        deployment,
      ),
      encodeDeploymentCondition(
        'Progressing',
        'NewReplicaSetAvailable',
        `ReplicaSet "${app.name}-${generatePodTemplateHash(app, app.revision)}" has successfully progressed.`,
        deployment,
      ),
    ]),
    varintField(7, app.replicas),
  ].join('');
  return encodeStorageEnvelope(
    'apps/v1',
    'Deployment',
    textField(1, encodedMetadata) + textField(2, spec) + textField(3, status),
  );
}

/** apps/v1 ReplicaSet: either the current one, or an old one that is kept for rollbacks. */
export function encodeReplicaSetValue(set: KubeObject): Buffer {
  const { app, revision } = set;
  const podTemplateHash = generatePodTemplateHash(app, revision);
  const replicas = revision === app.revision ? app.replicas : 0;
  const labels = { ...appLabels(app), 'pod-template-hash': podTemplateHash };
  const encodedMetadata = encodeObjectMeta({
    name: set.name,
    namespace: set.namespace,
    uid: uidFromSeed(app.seed ^ revision),
    generation: 1 + set.changes,
    created: set.created,
    labels,
    annotations: {
      'deployment.kubernetes.io/desired-replicas': String(app.replicas),
      'deployment.kubernetes.io/max-replicas': String(app.replicas + 1),
      'deployment.kubernetes.io/revision': String(revision),
    },
    owner: { apiVersion: 'apps/v1', kind: 'Deployment', name: app.name, uid: uidFromSeed(app.seed) },
    managed: [
      {
        manager: 'kube-controller-manager',
        apiVersion: 'apps/v1',
        time: set.changedAt,
        fields: CONTROLLER_FIELDS,
      },
    ],
  });
  const spec = [
    varintField(1, replicas),
    textField(2, mapField(1, { 'app.kubernetes.io/name': app.name, 'pod-template-hash': podTemplateHash })),
    textField(3, encodePodTemplate(app, revision, encodeObjectMeta({ ...EMPTY, labels }))),
  ].join('');
  const status =
    varintField(1, replicas) +
    varintField(2, replicas) +
    varintField(3, 1 + set.changes) +
    varintField(4, replicas);
  return encodeStorageEnvelope(
    'apps/v1',
    'ReplicaSet',
    textField(1, encodedMetadata) + textField(2, spec) + textField(3, status),
  );
}

/** batch/v1 Job, finished. */
export function encodeJobValue(job: KubeObject): Buffer {
  const { app } = job;
  const labels = {
    ...appLabels(app),
    'batch.kubernetes.io/controller-uid': uidFromSeed(job.seed),
    'batch.kubernetes.io/job-name': job.name,
  };
  const encodedMetadata = encodeObjectMeta({
    name: job.name,
    namespace: job.namespace,
    uid: uidFromSeed(job.seed),
    generation: 1,
    created: job.created,
    labels,
    owner: {
      apiVersion: 'batch/v1',
      kind: 'CronJob',
      name: `${app.name}-nightly`,
      uid: uidFromSeed(app.seed ^ 0xc0),
    },
    managed: [
      {
        manager: 'kube-controller-manager',
        apiVersion: 'batch/v1',
        time: job.created + 95,
        fields: CONTROLLER_FIELDS,
        subresource: 'status',
      },
    ],
  });
  const spec = [
    varintField(1, 1) + varintField(2, 1) + varintField(7, 6),
    textField(4, mapField(1, { 'batch.kubernetes.io/controller-uid': uidFromSeed(job.seed) })),
    textField(6, encodePodTemplate(app, job.revision, encodeObjectMeta({ ...EMPTY, labels }))),
  ].join('');
  const status = [
    textField(
      1,
      encodeJobCondition('Complete', 'CompletionsReached', 'Reached expected number of succeeded pods', job),
    ),
    textField(2, encodeTime(job.created)) + textField(3, encodeTime(job.created + 95)) + varintField(5, 1),
  ].join('');
  return encodeStorageEnvelope(
    'batch/v1',
    'Job',
    textField(1, encodedMetadata) + textField(2, spec) + textField(3, status),
  );
}

const EMPTY = { name: '', uid: '', created: 0 };

function encodeDeploymentCondition(
  type: string,
  reason: string,
  message: string,
  object: KubeObject,
): Message {
  const encodedTimestampFields =
    textField(6, encodeTime(object.changedAt)) + textField(7, encodeTime(object.created));
  return (
    textField(1, type) +
    textField(2, 'True') +
    encodedTimestampFields +
    textField(4, reason) +
    textField(5, message)
  );
}

/** A job condition uses different field numbers than a deployment condition. */
function encodeJobCondition(type: string, reason: string, message: string, object: KubeObject): Message {
  const encodedTimestampFields =
    textField(3, encodeTime(object.changedAt)) + textField(4, encodeTime(object.created));
  return (
    textField(1, type) +
    textField(2, 'True') +
    encodedTimestampFields +
    textField(5, reason) +
    textField(6, message)
  );
}

function buildLastAppliedConfiguration({ app, created: createdAtSeconds }: KubeObject): string {
  return JSON.stringify({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: {
      annotations: {
        'app.example.net/released': formatIsoTime(createdAtSeconds),
        'app.example.net/chart': chartVersion(app),
      },
      labels: appLabels(app),
      name: app.name,
      namespace: app.namespace,
    },
    spec: {
      replicas: app.replicas,
      revisionHistoryLimit: 10,
      selector: { matchLabels: { 'app.kubernetes.io/name': app.name } },
      template: {
        metadata: { labels: appLabels(app) },
        spec: {
          containers: [
            {
              image: formatImageReference(app, app.revision),
              name: app.name,
              ports: [{ containerPort: 8080 }],
            },
          ],
        },
      },
    },
  });
}

const HELM_FIELDS =
  '{"f:metadata":{"f:annotations":{".":{},"f:meta.helm.sh/release-name":{},"f:meta.helm.sh/release-namespace":{}},' +
  '"f:labels":{".":{},"f:app.kubernetes.io/instance":{},"f:app.kubernetes.io/managed-by":{},"f:app.kubernetes.io/name":{},' +
  '"f:app.kubernetes.io/part-of":{},"f:helm.sh/chart":{}}},"f:spec":{"f:progressDeadlineSeconds":{},"f:replicas":{},' +
  '"f:revisionHistoryLimit":{},"f:selector":{},"f:strategy":{"f:rollingUpdate":{".":{},"f:maxSurge":{},' +
  '"f:maxUnavailable":{}},"f:type":{}},"f:template":{"f:metadata":{"f:labels":{".":{}}},"f:spec":{"f:containers":{}}}}}';

const CONTROLLER_FIELDS =
  '{"f:metadata":{"f:annotations":{"f:deployment.kubernetes.io/revision":{}}},"f:status":{"f:availableReplicas":{},' +
  '"f:conditions":{".":{},"k:{\\"type\\":\\"Available\\"}":{".":{},"f:lastTransitionTime":{},"f:lastUpdateTime":{},' +
  '"f:message":{},"f:reason":{},"f:status":{},"f:type":{}},"k:{\\"type\\":\\"Progressing\\"}":{".":{},' +
  '"f:lastTransitionTime":{},"f:lastUpdateTime":{},"f:message":{},"f:reason":{},"f:status":{},"f:type":{}}},' +
  '"f:observedGeneration":{},"f:readyReplicas":{},"f:replicas":{},"f:updatedReplicas":{}}}';
