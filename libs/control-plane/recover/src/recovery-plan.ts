import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { decodeText, PROGRAM } from '@etcd-kloset/errors';
import { type SnapshotSummary } from '@etcd-kloset/kloset';
import {
  type InitialCluster,
  formatInitialCluster,
  newClusterToken,
  parseInitialCluster,
} from '@etcd-kloset/restore';
import { RecoverError } from './errors.ts';

/** The values that all hosts of one recovery must share. The plan contains no secret. */
export interface RecoveryPlan {
  /** The store's id. */
  readonly store: string;
  readonly cluster: string;
  /** The snapshot's id. */
  readonly snapshot: string;
  readonly revision: number;
  /** Whether `revision` was chosen with `--revision` or `--time`, instead of being the snapshot's own. */
  readonly isEarlier: boolean;
  readonly bumpRevision: number;
  /** The leases whose TTL is at most this number of seconds are ended. Undefined if no lease is ended. */
  readonly leaseAgeSeconds?: number | undefined;
  /** The new cluster's token, which also identifies the recovery. */
  readonly token: string;
  readonly members: InitialCluster;
  /** When the plan was created, in RFC 3339 format. */
  readonly madeAt: string;
  /** The member whose host created the plan. */
  readonly madeOn: string;
}

/** The choices from which the first host creates the plan. Journals store them, so the field names are a stored format. */
export interface PlanChoices {
  /** The store's id. */
  readonly store: string;
  readonly cluster: string;
  /** The value of `--initial-cluster`. */
  readonly initialCluster: string | undefined;
  /** The value of `--drop-other-members`. */
  readonly alone: boolean;
  /** The revision to restore. Default: the snapshot's last revision. */
  readonly revision?: number | undefined;
  readonly bumpRevision: number | undefined;
  /** The highest revision that clients may have seen. The default bump exceeds it. Journals of earlier releases lack it. */
  readonly highestRevision?: number | undefined;
  /** The SHA-256 of the store's address, which itself can contain credentials. Journals of earlier releases lack it. */
  readonly storeAddressSha256?: string | undefined;
  /** The time of `--as-of`, which a resumed recovery must repeat. */
  readonly asOf?: string | undefined;
  /** Whether the backup appears to be that of another cluster, which the operator has confirmed. */
  readonly isOtherCluster?: boolean | undefined;
  /** The value of `--keep-leases`. */
  readonly keepsLeases?: boolean | undefined;
  /** With `--from-member`: the age of the member's data when the recovery was planned. Undefined if all leases are kept. */
  readonly leaseAgeSeconds?: number | undefined;
  /** Whether the old data may have keys of the v2 API. */
  readonly dropsV2Keys?: boolean | undefined;
  /** Whether the hosts or the backup belong to Kubernetes. Journals of earlier releases lack it. */
  readonly isKubernetes?: boolean | undefined;
  /** The value of `--restore-manifests`. */
  readonly restoresManifests?: boolean | undefined;
  /** The value of `--api-servers`. */
  readonly apiServers?: readonly string[] | undefined;
  /** The restore point as the operator wrote it. Journals of earlier releases lack it. */
  readonly request?: RequestedPoint | undefined;
}

interface RequestedPoint {
  /** `latest`, a snapshot id, or a prefix of one. */
  readonly reference: string;
  readonly revision?: number | undefined;
  /** The text of `--time`. A text such as `10m ago` resolves to a different time on each run. */
  readonly time?: string | undefined;
}

/** @param madeOn the name of the member whose host creates the plan */
export function createRecoveryPlan(
  {
    summary,
    bumpRevision,
    leaseAgeSeconds,
  }: { readonly summary: SnapshotSummary } & Pick<RecoveryPlan, 'bumpRevision' | 'leaseAgeSeconds'>,
  madeOn: string,
  choices: PlanChoices,
  members: InitialCluster,
): RecoveryPlan {
  return {
    store: choices.store,
    cluster: summary.cluster,
    snapshot: summary.id,
    revision: summary.revision,
    isEarlier: choices.revision !== undefined,
    bumpRevision,
    leaseAgeSeconds,
    token: newClusterToken(summary.id),
    members,
    madeAt: new Date().toISOString(),
    madeOn,
  };
}

const FORMAT = '1';
/**
 * The format of a plan whose revision was chosen with `--revision` or `--time`. It is separate, because releases that
 * know only format 1 would restore the snapshot's last revision instead.
 */
const CHOSEN_REVISION_FORMAT = '2';
/** The format of a plan that ends leases. An earlier release must refuse it, because its member would get other data. */
const ENDED_LEASES_FORMAT = '3';

/** Formats the plan as a text file with a checksum, because operators copy, mail or retype it. */
export function serializePlan(plan: RecoveryPlan): string {
  const endsLeases = plan.leaseAgeSeconds !== undefined;
  const fields = {
    format: endsLeases ? ENDED_LEASES_FORMAT : plan.isEarlier ? CHOSEN_REVISION_FORMAT : FORMAT,
    'made-at': plan.madeAt,
    'made-on': plan.madeOn,
    store: plan.store,
    cluster: plan.cluster,
    snapshot: plan.snapshot,
    revision: String(plan.revision),
    'bump-revision': String(plan.bumpRevision),
    ...(endsLeases && {
      'chosen-revision': String(plan.isEarlier),
      'lease-age': String(plan.leaseAgeSeconds),
    }),
    token: plan.token,
    members: formatInitialCluster(plan.members),
  };
  const lines = Object.entries(fields).map(([name, value]) => `${name}: ${value}`);
  return [
    `# How etcd is recovered, the same on every host: ${PROGRAM} recover --recovery-plan THIS-FILE --store STORE --key-file FILE`,
    '# There is no secret in this file.',
    ...lines,
    `check: ${computeChecksum(lines)}`,
    '',
  ].join('\n');
}

/**
 * @param expectedStoreId if given, the id of the store that the plan must be for
 * @throws RecoverError `recover.bad-plan`, `recover.other-plan`
 */
export async function readPlan(file: string, expectedStoreId?: string): Promise<RecoveryPlan> {
  const plan = parsePlan(decodeText(await readFile(file)), file);
  if (expectedStoreId !== undefined && plan.store !== expectedStoreId) {
    throw new RecoverError(
      'recover.other-plan',
      `${file} is for the store ${plan.store}, but the given store is ${expectedStoreId}`,
      {
        advice: 'Use the same store as on the first host.',
      },
    );
  }
  return plan;
}

/** @throws RecoverError `recover.bad-plan` */
export function parsePlan(text: string, file: string): RecoveryPlan {
  const lines = text
    .split(/[\r\n]/)
    .map((line) => line.trim())
    .filter((line) => line !== '' && !line.startsWith('#'));
  const fields = new Map(
    lines.map((line) => {
      const separatorIndex = line.indexOf(':');
      return [line.slice(0, separatorIndex).trim(), line.slice(separatorIndex + 1).trim()];
    }),
  );
  const requireField = (name: string): string => {
    const value = fields.get(name);
    if (value === undefined || value === '') throw badPlanError(file, `the line "${name}: …" is missing`);
    return value;
  };
  const format = requireField('format');
  if (![FORMAT, CHOSEN_REVISION_FORMAT, ENDED_LEASES_FORMAT].includes(format)) {
    throw badPlanError(file, `it has the format ${format}, which this version of ${PROGRAM} does not know`);
  }
  const checksummedLines = lines
    .filter((line) => !line.startsWith('check:'))
    .map((line) => line.replace(/\s*:\s*/, ': '));
  if (requireField('check') !== computeChecksum(checksummedLines)) {
    throw badPlanError(file, 'its checksum does not match, so a line was changed or is missing');
  }
  return {
    store: requireField('store'),
    cluster: requireField('cluster'),
    snapshot: requireField('snapshot'),
    revision: Number(requireField('revision')),
    isEarlier: format === CHOSEN_REVISION_FORMAT || fields.get('chosen-revision') === 'true',
    ...(format === ENDED_LEASES_FORMAT && { leaseAgeSeconds: Number(requireField('lease-age')) }),
    bumpRevision: Number(requireField('bump-revision')),
    token: requireField('token'),
    members: parseInitialCluster(requireField('members')),
    madeAt: requireField('made-at'),
    madeOn: requireField('made-on'),
  };
}

function computeChecksum(lines: readonly string[]): string {
  return createHash('sha256').update(lines.join('\n')).digest('hex').slice(0, 12);
}

function badPlanError(file: string, reason: string): RecoverError {
  return new RecoverError('recover.bad-plan', `${file} is not a valid recovery plan: ${reason}`, {
    advice: `Copy the file again from the host on which \`${PROGRAM} recover\` ran first.`,
  });
}
