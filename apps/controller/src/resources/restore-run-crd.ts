import { GROUP } from './api-group.ts';
import {
  buildCrd,
  buildPrinterColumn,
  CONDITIONS,
  integer,
  object,
  OBSERVED_GENERATION,
  text,
  time,
} from './crd-schema.ts';
import { buildTargetSpec } from './custom-resources.ts';
import { ADMISSION_POLICY, APPROVED_BY, APPROVED_PLAN } from './restore-run.ts';
import { type Schema } from './target-schema.ts';

/** Builds the CRD of RestoreRun, and the admission policy without which the controller executes none. */
export function restoreRunResources(): object[] {
  return [
    buildCrd('RestoreRun', 'restoreruns', restoreSpec(), STATUS, [
      buildPrinterColumn('From', 'string', '.spec.from.cluster'),
      buildPrinterColumn('Phase', 'string', '.status.phase'),
      buildPrinterColumn('Plan', 'string', '.status.plan.id'),
      buildPrinterColumn('Outcome', 'string', '.status.outcome'),
      buildPrinterColumn('Age', 'date', '.metadata.creationTimestamp'),
      buildPrinterColumn('Message', 'string', '.status.message'),
    ]),
    ...buildAdmissionPolicy(),
  ];
}

const objectNameSchema = (description: string): Schema => ({
  ...text(description),
  pattern: '^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$',
  maxLength: 253,
});
const listSchema = (items: Schema, description: string): Schema => ({ type: 'array', description, items });
const openObjectSchema = (description: string, properties: Record<string, Schema> = {}): Schema =>
  object(properties, { description, 'x-kubernetes-preserve-unknown-fields': true });
const buildValidationRules = (...entries: readonly (readonly [rule: string, message: string])[]): object => ({
  'x-kubernetes-validations': entries.map(([rule, message]) => ({ rule, message })),
});

function restoreSpec(): Schema {
  const { tls, auth } = buildTargetSpec().properties!;
  const sourceSchema = object(
    {
      cluster: {
        ...text(
          'The name of the cluster in the store: NAMESPACE.NAME of its BackupTarget, which need not exist.',
        ),
        minLength: 1,
        maxLength: 253,
      },
      store: {
        ...text('The store to read. Default: the one that has the cluster.'),
        minLength: 1,
        maxLength: 40,
      },
      snapshot: {
        ...text('A snapshot id, or `latest`.'),
        default: 'latest',
        pattern: '^[a-z0-9-]+$',
        maxLength: 64,
      },
      time: {
        ...text('Restores the state at this time, such as `2026-11-24T14:05:00Z`, `10m ago` or `now`.'),
        minLength: 1,
        maxLength: 100,
      },
      revision: {
        ...integer('Restores the state at this revision.'),
        minimum: 1,
        maximum: Number.MAX_SAFE_INTEGER,
      },
    },
    {
      required: ['cluster'],
      ...buildValidationRules([
        '!(has(self.time) && has(self.revision))',
        'give either a time or a revision',
      ]),
    },
  );
  const client = object(
    {
      kind: { ...text(), enum: ['Deployment', 'StatefulSet'], default: 'Deployment' },
      name: objectNameSchema('Its name.'),
    },
    { required: ['name'] },
  );
  const destinationSchema = object(
    {
      statefulSet: objectNameSchema('Replaces the volumes of this etcd StatefulSet.'),
      prefix: {
        ...text('Replaces the keys with this prefix in a shared etcd. It must end with a slash.'),
        pattern: '^.+/$',
        maxLength: 1000,
      },
      tenantControlPlane: object(
        { namespace: objectNameSchema('Its namespace.'), name: objectNameSchema('Its name.') },
        { description: 'Replaces the keys of this Kamaji tenant.', required: ['namespace', 'name'] },
      ),
      target: objectNameSchema(
        'The BackupTarget that says how to connect to the destination. Default: the one that from.cluster names.',
      ),
      tls: { ...tls, description: 'Certificates for the destination, instead of those of the BackupTarget.' },
      auth: { ...auth, description: 'A user for the destination, instead of that of the BackupTarget.' },
      clients: {
        ...listSchema(
          client,
          'The workloads of this namespace to stop during the restore. Default for a StatefulSet: those that name its endpoints.',
        ),
        maxItems: 100,
      },
      users: {
        ...text(
          "etcd's users, roles, passwords and authentication setting. Current (the default) keeps those of the destination, Snapshot restores those of the base snapshot, and None removes all and turns authentication off.",
        ),
        enum: ['Current', 'Snapshot', 'None'],
      },
      dataDir: {
        ...text('The --data-dir of etcd, if the pod template does not show it. `$(POD_NAME)` is replaced.'),
        pattern: '^/',
        maxLength: 1000,
      },
      peerUrl: {
        ...text(
          'The --initial-advertise-peer-urls of etcd, if the pod template does not show it. `$(POD_NAME)` is replaced.',
        ),
        pattern: '^https?://[^/, ]+:[0-9]+$',
        maxLength: 1000,
      },
    },
    buildValidationRules(
      [
        '[has(self.statefulSet), has(self.prefix), has(self.tenantControlPlane)].exists_one(given, given)',
        'give exactly one of statefulSet, prefix and tenantControlPlane',
      ],
      [
        '!has(self.prefix) || has(self.clients)',
        "list the tenant's workloads in clients; use [] if you stop them yourself",
      ],
      [
        'has(self.statefulSet) || !(has(self.dataDir) || has(self.peerUrl) || has(self.users))',
        'dataDir, peerUrl and users apply only to a statefulSet',
      ],
    ),
  );
  const stepTimeoutSeconds = {
    ...integer('A step that takes longer fails, and the restore is rolled back.'),
    minimum: 30,
    maximum: 86_400,
    default: 900,
  };
  return object(
    { from: sourceSchema, into: destinationSchema, stepTimeoutSeconds },
    {
      required: ['from', 'into'],
      ...buildValidationRules(['self == oldSelf', 'is immutable: create a new RestoreRun']),
    },
  );
}

const STATUS = object({
  observedGeneration: OBSERVED_GENERATION,
  phase: {
    ...text('Pending, AwaitingApproval, Running, RollingBack, Complete or Failed.'),
    default: 'Pending',
  },
  message: text('What the run waits for, or how it ended.'),
  plan: openObjectSchema('What the restore will do.', {
    id: text('The value for the approval.'),
    summary: text('The plan as text, or why the run was refused.'),
  }),
  approval: object({ plan: text(), by: text('The Kubernetes user who approved the plan.'), at: time() }),
  steps: listSchema(
    object({ name: text(), startedAt: time(), finishedAt: time(), message: text() }),
    'The step that failed, if any, and last the current step. The events list all steps.',
  ),
  volumes: listSchema(
    openObjectSchema('The old and the restored PersistentVolume of a member.'),
    'The volumes that are swapped.',
  ),
  releasedVolumes: listSchema(
    text(),
    'The PersistentVolumes that have no claim at the end. They stay on Retain.',
  ),
  safetyBackup: openObjectSchema(
    'The backup from after the clients were stopped. Restoring it reverses the run.',
  ),
  state: text("The controller's own record of an active run."),
  outcome: text('Which data the destination has: Restored, RolledBack, Unchanged or Abandoned.'),
  downtimeSeconds: integer('The time from stopping the clients until they were ready again.'),
  finishedAt: time(),
  error: object({ code: text(), message: text() }),
  conditions: CONDITIONS,
});

function buildAdmissionPolicy(): object[] {
  const header = { apiVersion: 'admissionregistration.k8s.io/v1', metadata: { name: ADMISSION_POLICY } };
  const buildAnnotationExpression = (from: string, key: string): string =>
    `${from}.metadata.?annotations[?'${key}'].orValue('')`;
  const hasChanged = (key: string): string =>
    `${buildAnnotationExpression('object', key)} != (oldObject == null ? '' : ${buildAnnotationExpression('oldObject', key)})`;
  const resourceRules = [
    {
      apiGroups: [GROUP],
      apiVersions: ['*'],
      operations: ['CREATE', 'UPDATE'],
      resources: ['restoreruns', 'restoreruns/status'],
    },
  ];
  const variables = [
    { name: 'approver', expression: buildAnnotationExpression('object', APPROVED_BY) },
    {
      name: 'isApproval',
      expression: `(${hasChanged(APPROVED_PLAN)} || ${hasChanged(APPROVED_BY)}) && ${buildAnnotationExpression('object', APPROVED_PLAN)} + variables.approver != ''`,
    },
  ];
  const validations = [
    {
      expression: '!variables.isApproval || variables.approver == request.userInfo.username',
      messageExpression: `'an approval must set ${APPROVED_BY} to your own user name, ' + request.userInfo.username`,
    },
    {
      expression: "!variables.isApproval || authorizer.requestResource.check('approve').allowed()",
      message: 'an approval needs the verb approve on restoreruns',
    },
    {
      // The status tells the controller which volumes to bind, so writing it is as powerful as changing volumes.
      expression:
        "request.?subResource.orValue('') != 'status' || authorizer.group('').resource('persistentvolumes').check('patch').allowed()",
      message: 'only the controller may write the status of a RestoreRun',
    },
  ].map((validation) => ({ ...validation, reason: 'Forbidden' }));
  return [
    {
      ...header,
      kind: 'ValidatingAdmissionPolicy',
      spec: { failurePolicy: 'Fail', matchConstraints: { resourceRules }, variables, validations },
    },
    {
      ...header,
      kind: 'ValidatingAdmissionPolicyBinding',
      spec: { policyName: ADMISSION_POLICY, validationActions: ['Deny'] },
    },
  ];
}
