import { GROUP } from './api-group.ts';
import {
  buildCrd,
  buildPrinterColumn,
  CONDITIONS,
  integerSchema,
  objectSchema,
  OBSERVED_GENERATION,
  stringSchema,
  dateTimeSchema,
} from './crd-schema.ts';
import { buildTargetSpecSchema } from './custom-resources.ts';
import { ADMISSION_POLICY, APPROVED_BY, APPROVED_PLAN } from './restore-run.ts';
import { type Schema } from './target-schema.ts';

/** Builds the CRD of RestoreRun, and the admission policy without which the controller executes no RestoreRun. */
export function buildRestoreRunManifests(): object[] {
  return [
    buildCrd('RestoreRun', 'restoreruns', buildRestoreSpecSchema(), STATUS, [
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
  ...stringSchema(description),
  pattern: '^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$',
  maxLength: 253,
});
const arraySchema = (items: Schema, description: string): Schema => ({ type: 'array', description, items });
const freeFormObjectSchema = (description: string, properties: Record<string, Schema> = {}): Schema =>
  objectSchema(properties, { description, 'x-kubernetes-preserve-unknown-fields': true });
const buildValidationRules = (...entries: readonly (readonly [rule: string, message: string])[]): object => ({
  'x-kubernetes-validations': entries.map(([rule, message]) => ({ rule, message })),
});

function buildRestoreSpecSchema(): Schema {
  const { tls: tlsSchema, auth: authSchema } = buildTargetSpecSchema().properties!;
  const sourceSchema = objectSchema(
    {
      cluster: {
        ...stringSchema(
          'The name of the cluster in the store: NAMESPACE.NAME of its BackupTarget, which need not exist.',
        ),
        minLength: 1,
        maxLength: 253,
      },
      store: {
        ...stringSchema('The store to read. Default: the one that has the cluster.'),
        minLength: 1,
        maxLength: 40,
      },
      snapshot: {
        ...stringSchema('A snapshot id, or `latest` for the newest stored write.'),
        default: 'latest',
        pattern: '^[a-z0-9-]+$',
        maxLength: 64,
      },
      time: {
        ...stringSchema(
          'Restores the state at this time, such as `2026-11-24T14:05:00Z`, `10m ago` or `now`.',
        ),
        minLength: 1,
        maxLength: 100,
      },
      revision: {
        ...integerSchema('Restores the state at this revision.'),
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
  const clientWorkloadSchema = objectSchema(
    {
      kind: { ...stringSchema(), enum: ['Deployment', 'StatefulSet'], default: 'Deployment' },
      name: objectNameSchema('Its name.'),
    },
    { required: ['name'] },
  );
  const destinationSchema = objectSchema(
    {
      statefulSet: objectNameSchema('Replaces the volumes of this etcd StatefulSet.'),
      prefix: {
        ...stringSchema('Replaces the keys with this prefix in a shared etcd. It must end with a slash.'),
        pattern: '^.+/$',
        maxLength: 1000,
      },
      tenantControlPlane: objectSchema(
        { namespace: objectNameSchema('Its namespace.'), name: objectNameSchema('Its name.') },
        { description: 'Replaces the keys of this Kamaji tenant.', required: ['namespace', 'name'] },
      ),
      target: objectNameSchema(
        'The BackupTarget that says how to connect to the destination. Default: the one that from.cluster names.',
      ),
      tls: {
        ...tlsSchema,
        description: 'Certificates for the destination, instead of those of the BackupTarget.',
      },
      auth: {
        ...authSchema,
        description: 'A user for the destination, instead of that of the BackupTarget.',
      },
      clients: {
        ...arraySchema(
          clientWorkloadSchema,
          'The workloads of this namespace to stop during the restore. Default for a StatefulSet: those that name its endpoints.',
        ),
        maxItems: 100,
      },
      users: {
        ...stringSchema(
          "etcd's users, roles, passwords and authentication setting. Current (the default) keeps those of the destination, Snapshot restores those of the base snapshot, and None removes all and turns authentication off.",
        ),
        enum: ['Current', 'Snapshot', 'None'],
      },
      acceptUnreadableSecrets: {
        type: 'boolean',
        description: 'Restores the data although the API servers lack one of its encryption keys.',
      },
      keepLeases: {
        type: 'boolean',
        description: 'Restores the leases that would have expired since the restore point, and their keys.',
      },
      dataDir: {
        ...stringSchema(
          'The --data-dir of etcd, if the pod template does not show it. `$(POD_NAME)` is replaced.',
        ),
        pattern: '^/',
        maxLength: 1000,
      },
      peerUrl: {
        ...stringSchema(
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
  const stepTimeoutSchema = {
    ...integerSchema('A step that takes longer fails, and the restore is rolled back.'),
    minimum: 30,
    maximum: 86_400,
    default: 900,
  };
  return objectSchema(
    { from: sourceSchema, into: destinationSchema, stepTimeoutSeconds: stepTimeoutSchema },
    {
      required: ['from', 'into'],
      ...buildValidationRules(['self == oldSelf', 'is immutable: create a new RestoreRun']),
    },
  );
}

const STATUS = objectSchema({
  observedGeneration: OBSERVED_GENERATION,
  phase: {
    ...stringSchema('Pending, AwaitingApproval, Running, RollingBack, Complete or Failed.'),
    default: 'Pending',
  },
  message: stringSchema('What the run waits for, or how it ended.'),
  plan: freeFormObjectSchema('What the restore will do.', {
    id: stringSchema('The value for the approval.'),
    summary: stringSchema('The plan as text, or why the run was refused.'),
  }),
  approval: objectSchema({
    plan: stringSchema(),
    by: stringSchema('The Kubernetes user who approved the plan.'),
    at: dateTimeSchema(),
  }),
  steps: arraySchema(
    objectSchema({
      name: stringSchema(),
      startedAt: dateTimeSchema(),
      finishedAt: dateTimeSchema(),
      message: stringSchema(),
    }),
    'The step that failed, if any, and last the current step. The events list all steps.',
  ),
  volumes: arraySchema(
    freeFormObjectSchema('The old and the restored PersistentVolume of a member.'),
    'The volumes that are swapped.',
  ),
  releasedVolumes: arraySchema(
    stringSchema(),
    'The PersistentVolumes that have no claim at the end. They stay on Retain.',
  ),
  safetyBackup: freeFormObjectSchema(
    'The backup from after the clients were stopped. Restoring it reverses the run.',
  ),
  state: stringSchema("The controller's own record of an active run."),
  outcome: stringSchema('Which data the destination has: Restored, RolledBack, Unchanged or Abandoned.'),
  downtimeSeconds: integerSchema('The time from stopping the clients until they were ready again.'),
  finishedAt: dateTimeSchema(),
  error: objectSchema({ code: stringSchema(), message: stringSchema() }),
  conditions: CONDITIONS,
});

function buildAdmissionPolicy(): object[] {
  const sharedManifestFields = {
    apiVersion: 'admissionregistration.k8s.io/v1',
    metadata: { name: ADMISSION_POLICY },
  };
  const buildAnnotationExpression = (from: string, key: string): string =>
    `${from}.metadata.?annotations[?'${key}'].orValue('')`;
  const buildHasChangedExpression = (key: string): string =>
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
      expression: `(${buildHasChangedExpression(APPROVED_PLAN)} || ${buildHasChangedExpression(APPROVED_BY)}) && ${buildAnnotationExpression('object', APPROVED_PLAN)} + variables.approver != ''`,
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
      ...sharedManifestFields,
      kind: 'ValidatingAdmissionPolicy',
      spec: { failurePolicy: 'Fail', matchConstraints: { resourceRules }, variables, validations },
    },
    {
      ...sharedManifestFields,
      kind: 'ValidatingAdmissionPolicyBinding',
      spec: { policyName: ADMISSION_POLICY, validationActions: ['Deny'] },
    },
  ];
}
