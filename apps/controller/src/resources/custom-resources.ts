import { configurationJsonSchema } from '@etcd-kloset/platform';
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
import { toStructuralSchema, withDescriptions } from './structural-schema.ts';
import { DEFINITION, type Schema, getDefaultSecretKey, withSecretReferences } from './target-schema.ts';

/**
 * Builds the CRDs of BackupTarget and BackupRun. The BackupTarget spec is derived from the API's cluster
 * schema.
 */
export function buildBackupCrds(): object[] {
  return [
    buildCrd('BackupTarget', 'backuptargets', buildTargetSpecSchema(), TARGET_STATUS, [
      buildPrinterColumn('Store', 'string', '.spec.store'),
      buildPrinterColumn('Ready', 'string', buildConditionJsonPath('Ready', 'status')),
      buildPrinterColumn('Objective', 'string', '.status.objective'),
      buildPrinterColumn('Proven', 'date', '.status.newestProven.time', 'Age of the newest verified backup.'),
      buildPrinterColumn('Revision', 'integer', '.status.newestProven.revision'),
      buildPrinterColumn('Drill', 'string', '.status.drill.result'),
      buildPrinterColumn('Drilled', 'date', '.status.drill.time'),
      { ...buildPrinterColumn('Message', 'string', buildConditionJsonPath('Ready', 'message')), priority: 1 },
    ]),
    buildCrd('BackupRun', 'backupruns', RUN_SPEC, RUN_STATUS, [
      buildPrinterColumn('Target', 'string', '.spec.target'),
      buildPrinterColumn('Type', 'string', '.spec.type'),
      buildPrinterColumn('Phase', 'string', '.status.phase'),
      buildPrinterColumn('Snapshot', 'string', '.status.snapshot'),
      buildPrinterColumn('Proof', 'string', '.status.proof'),
      { ...buildPrinterColumn('Message', 'string', '.status.error.message'), priority: 1 },
      buildPrinterColumn('Age', 'date', '.metadata.creationTimestamp'),
    ]),
  ];
}

const SNAPSHOT = objectSchema({
  snapshot: stringSchema(),
  time: dateTimeSchema(),
  revision: integerSchema(),
  proof: stringSchema(),
});

const TARGET_STATUS = objectSchema({
  observedGeneration: OBSERVED_GENERATION,
  firstBackup: objectSchema(
    { snapshot: stringSchema(), targetUid: stringSchema() },
    {
      description:
        'The first verified snapshot that was taken for this resource. `Protected` is False until there is one.',
    },
  ),
  cluster: stringSchema('The name of the cluster in the etcd-kloset API.'),
  objective: stringSchema('Whether the RPO (`objectiveSeconds`) is met: none, met, missed or unknown.'),
  newest: SNAPSHOT,
  newestProven: SNAPSHOT,
  nextRun: dateTimeSchema('The time of the next scheduled backup.'),
  drill: objectSchema({ snapshot: stringSchema(), time: dateTimeSchema(), result: stringSchema() }),
  followed: stringSchema('The state of continuous backup, if `followSeconds` is set: UpToDate or Late.'),
  conditions: CONDITIONS,
});

const SECRET_NAME: Schema = {
  ...stringSchema('The name of a Secret in the same namespace.'),
  pattern: '^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$',
  maxLength: 253,
};

const ATTACH: Schema = {
  type: 'array',
  description:
    'Secrets to attach to each backup because a restore needs them, such as CA keys and encryption keys.',
  maxItems: 50,
  items: objectSchema(
    {
      secretName: SECRET_NAME,
      optional: { type: 'boolean', description: 'Continue to back up if this Secret does not exist.' },
    },
    { required: ['secretName'] },
  ),
};

export function buildTargetSpecSchema(): Schema {
  const specSchema = withSecretReferences(
    toStructuralSchema(withDescriptions(DEFINITION, getConfiguredClusterSchema())),
    (field) =>
      objectSchema(
        {
          secretName: SECRET_NAME,
          key: {
            ...stringSchema('The key of the entry in the Secret.'),
            default: getDefaultSecretKey(field),
          },
        },
        { required: ['secretName'] },
      ),
  );
  const retentionSchema = {
    ...stringSchema(
      'The name of a retention policy that controller.rules allows for this namespace. Default: the retention of the store.',
    ),
    maxLength: 63,
  };
  const suspendSchema = {
    type: 'boolean',
    description:
      'Set this while etcd is intentionally stopped. It pauses backups, connection checks and RPO checks.',
  };
  return {
    ...specSchema,
    properties: {
      ...specSchema.properties,
      retention: retentionSchema,
      attach: ATTACH,
      suspend: suspendSchema,
    },
  };
}

const RUN_SPEC = objectSchema(
  {
    target: {
      ...stringSchema('The name of a BackupTarget in the same namespace.'),
      minLength: 1,
      maxLength: 253,
    },
    type: {
      ...stringSchema('Backup takes a snapshot. Drill runs a test restore of the newest snapshot.'),
      enum: ['Backup', 'Drill'],
      default: 'Backup',
    },
    labels: {
      ...toStructuralSchema(DEFINITION.properties!['labels']!),
      description: 'Labels that are stored with the snapshot.',
      maxProperties: 50,
    },
    confirm: {
      type: 'array',
      description:
        'The IDs of the incidents to confirm before the backup. The condition Protected of the BackupTarget names them.',
      items: { type: 'string', minLength: 1, maxLength: 200 },
      minItems: 1,
      maxItems: 100,
    },
    deadlineSeconds: {
      ...integerSchema('The run fails if it has not finished this many seconds after it was created.'),
      minimum: 1,
      maximum: 604_800,
      default: 14_400,
    },
  },
  {
    required: ['target'],
    'x-kubernetes-validations': [
      { rule: 'self == oldSelf', message: 'is immutable: create a new BackupRun' },
    ],
  },
);

const RUN_STATUS = objectSchema({
  observedGeneration: OBSERVED_GENERATION,
  phase: { ...stringSchema('Pending, Running, Complete or Failed.'), default: 'Pending' },
  job: stringSchema('The ID of the backup job in the etcd-kloset API.'),
  asked: integerSchema('How many times the controller has requested a backup for this run.'),
  isOlder: {
    type: 'boolean',
    description:
      'True if the job was already running when this run requested it. The controller requests another backup when it ends.',
  },
  startedAt: dateTimeSchema(),
  finishedAt: dateTimeSchema(),
  snapshot: stringSchema(),
  revision: integerSchema(),
  proof: stringSchema(),
  recoverySeconds: {
    type: 'number',
    description: 'For a drill, the seconds until the restored etcd served requests.',
  },
  error: objectSchema({ code: stringSchema(), message: stringSchema(), advice: stringSchema() }),
  conditions: CONDITIONS,
});

function buildConditionJsonPath(type: string, field: string): string {
  return `.status.conditions[?(@.type=="${type}")].${field}`;
}

/**
 * Returns the schema of a cluster in the configuration file, which supplies the field descriptions. Its
 * duration fields have no unit suffix: `follow` there is `followSeconds` in the CRD. The CRD's name for `rpo` is `objective`.
 */
function getConfiguredClusterSchema(): Schema {
  const { clusters } = configurationJsonSchema().properties!;
  const schema = clusters!.additionalProperties as Schema;
  return { ...schema, properties: { ...schema.properties, objective: schema.properties!['rpo']! } };
}
