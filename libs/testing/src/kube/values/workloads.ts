import { type KubeObject } from '../kube-object.ts';
import { isoTime, encodeObjectMeta, encodeTime } from '../metadata.ts';
import {
  mapField,
  type Message,
  varintField,
  encodeStorageEnvelope,
  textField,
  repeatedField,
} from '../protobuf.ts';
import { appLabels, chartVersion, formatImageReference, templateHash, uidFromSeed } from './common.ts';
import { podTemplate } from './pod-template.ts';

/** apps/v1 Deployment. */
export function deploymentValue(deployment: KubeObject): Buffer {
  const { app } = deployment;
  const meta = encodeObjectMeta({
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
    textField(3, podTemplate(app, app.revision, encodeObjectMeta({ ...EMPTY, labels: appLabels(app) }))),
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
        `ReplicaSet "${app.name}-${templateHash(app, app.revision)}" has successfully progressed.`,
        deployment,
      ),
    ]),
    varintField(7, app.replicas),
  ].join('');
  return encodeStorageEnvelope(
    'apps/v1',
    'Deployment',
    textField(1, meta) + textField(2, spec) + textField(3, status),
  );
}

/** apps/v1 ReplicaSet: either the current one, or an old one that is kept for rollbacks. */
export function replicaSetValue(set: KubeObject): Buffer {
  const { app, revision } = set;
  const hash = templateHash(app, revision);
  const replicas = revision === app.revision ? app.replicas : 0;
  const labels = { ...appLabels(app), 'pod-template-hash': hash };
  const meta = encodeObjectMeta({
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
    textField(2, mapField(1, { 'app.kubernetes.io/name': app.name, 'pod-template-hash': hash })),
    textField(3, podTemplate(app, revision, encodeObjectMeta({ ...EMPTY, labels }))),
  ].join('');
  const status =
    varintField(1, replicas) +
    varintField(2, replicas) +
    varintField(3, 1 + set.changes) +
    varintField(4, replicas);
  return encodeStorageEnvelope(
    'apps/v1',
    'ReplicaSet',
    textField(1, meta) + textField(2, spec) + textField(3, status),
  );
}

/** batch/v1 Job, finished. */
export function jobValue(job: KubeObject): Buffer {
  const { app } = job;
  const labels = {
    ...appLabels(app),
    'batch.kubernetes.io/controller-uid': uidFromSeed(job.seed),
    'batch.kubernetes.io/job-name': job.name,
  };
  const meta = encodeObjectMeta({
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
    textField(6, podTemplate(app, job.revision, encodeObjectMeta({ ...EMPTY, labels }))),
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
    textField(1, meta) + textField(2, spec) + textField(3, status),
  );
}

const EMPTY = { name: '', uid: '', created: 0 };

function encodeDeploymentCondition(
  type: string,
  reason: string,
  message: string,
  object: KubeObject,
): Message {
  const times = textField(6, encodeTime(object.changedAt)) + textField(7, encodeTime(object.created));
  return textField(1, type) + textField(2, 'True') + times + textField(4, reason) + textField(5, message);
}

/** A job condition uses different field numbers than a deployment condition. */
function encodeJobCondition(type: string, reason: string, message: string, object: KubeObject): Message {
  const times = textField(3, encodeTime(object.changedAt)) + textField(4, encodeTime(object.created));
  return textField(1, type) + textField(2, 'True') + times + textField(5, reason) + textField(6, message);
}

function buildLastAppliedConfiguration({ app, created }: KubeObject): string {
  return JSON.stringify({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: {
      annotations: {
        'app.example.net/released': isoTime(created),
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
