/* Generates the IAM policy for a store from its address and the settings of its bucket. */
import { GetBucketEncryptionCommand } from '@aws-sdk/client-s3';
import { type Probe } from '@etcd-kloset/errors';
import { DEFAULT_LOCK } from '../lock-period.ts';
import { type LockTerms } from '../storage.ts';
import { isStorageError } from '../storage-error.ts';
import { readAwsProfile } from './aws-profile.ts';
import { parseS3Address } from './s3-address.ts';
import { connectS3, type S3Connection } from './s3-connection.ts';
import { getHttpStatus } from './s3-error.ts';
import { readLockConfiguration } from './verify-lock.ts';

const PARTITIONS_BY_REGION_PREFIX = {
  'cn-': 'aws-cn',
  'us-gov-': 'aws-us-gov',
  'eusc-': 'aws-eusc',
} as const;

export interface BucketFacts {
  /** The region and the server, which may come from the environment or a profile. */
  readonly region: string | undefined;
  readonly endpoint: string | undefined;
  readonly hasObjectLock: Probe;
  readonly defaultLock?: LockTerms | undefined;
  /** Whether new objects are encrypted with a customer's KMS key, which `kmsKey` then names. */
  readonly usesCustomerKey: Probe;
  readonly kmsKey: string | undefined;
}

/** Reads what this machine's credentials may read. It needs none, and changes nothing. */
export async function readBucketFacts(url: string, signal: AbortSignal): Promise<BucketFacts> {
  const address = parseS3Address(url);
  const profile = await readAwsProfile(address);
  const s3 = connectS3(address, undefined, undefined, profile);
  const probe = async (
    operation: string,
    read: (signal: AbortSignal) => Promise<boolean | undefined>,
  ): Promise<Probe> => {
    try {
      const value = await s3.request(operation, signal, 0, read);
      if (value !== undefined) return { answer: value ? 'yes' : 'no' };
      return { answer: 'unknown', reason: `these credentials may not ${operation}` };
    } catch (error) {
      if (!isStorageError(error)) throw error;
      return { answer: 'unknown', reason: error.message };
    }
  };
  try {
    let kmsKey = address.encryption?.kmsKey;
    let defaultLock: LockTerms | undefined;
    const hasObjectLock = await probe('read the lock configuration', async (abortSignal) => {
      const { enabled, byDefault } = await readLockConfiguration(s3, abortSignal);
      defaultLock = byDefault;
      return enabled;
    });
    const usesCustomerKey = await probe('read the default encryption', async (abortSignal) => {
      if (address.encryption === undefined) kmsKey = await readDefaultKmsKey(s3, abortSignal);
      return kmsKey !== undefined;
    });
    // The probes have reported a missing region.
    const region = await s3.client.config.region().catch(() => undefined);
    return {
      region,
      endpoint: address.endpoint ?? profile.endpoint,
      hasObjectLock,
      defaultLock,
      usesCustomerKey,
      kmsKey,
    };
  } finally {
    s3.close();
  }
}

async function readDefaultKmsKey(s3: S3Connection, abortSignal: AbortSignal): Promise<string | undefined> {
  try {
    const { ServerSideEncryptionConfiguration: configuration } = await s3.client.send(
      new GetBucketEncryptionCommand({ Bucket: s3.address.bucket }),
      { abortSignal },
    );
    return configuration?.Rules?.flatMap(
      (rule) => rule.ApplyServerSideEncryptionByDefault?.KMSMasterKeyID || [],
    )[0];
  } catch (error) {
    // These statuses mean that the bucket has no default encryption, or that the server does not support it.
    if ((error as Error).name !== 'NoSuchBucket' && [404, 405, 501].includes(getHttpStatus(error) ?? 0))
      return undefined;
    throw error;
  }
}

export interface S3Policy {
  readonly Version: string;
  readonly Statement: readonly Statement[];
}

interface Statement {
  readonly Effect: string;
  readonly Action: readonly string[];
  readonly Resource: string | readonly string[];
  readonly Condition?: Readonly<Record<string, Readonly<Record<string, string>>>>;
}

interface S3Permissions {
  readonly locks: boolean;
  readonly deletes: boolean;
  /** Limits changes to a part of the store. All of it stays readable. */
  readonly scope?:
    | {
        /** The prefixes of the objects that may be written, locked and deleted. */
        readonly own: readonly string[];
        /** The prefixes of further objects whose locks may be extended. */
        readonly shared: readonly string[];
        /** The prefix of the markers of forgotten snapshots. */
        readonly forgotten: string;
      }
    | undefined;
}

/**
 * The longest lock that the policy allows on AWS. Lock extension needs up to nine days more than the period, and the
 * owner can double the period without a new policy.
 */
function computeMaxLockDays(periodDays: number): number {
  return 2 * periodDays + 10;
}

/**
 * The IAM policy for backups, monitoring and checks. It never allows bypassing a lock or changing the bucket. On AWS it
 * also prevents overwriting, hiding a locked object, overlong locks, and the use of a KMS key outside S3. Other servers
 * reject or ignore these conditions.
 */
export function buildS3Policy(
  url: string,
  { locks, deletes, scope }: S3Permissions,
  facts?: BucketFacts,
): S3Policy {
  const address = parseS3Address(url);
  const { bucket, prefix, encryption } = address;
  const { region, endpoint } = facts ?? address;
  // Other servers expect `arn:aws` in every region, and reject the actions of AWS KMS.
  const isAws = endpoint === undefined || /\.amazonaws\.(com|com\.cn|eu)(:\d+)?(\/|$)/.test(endpoint);
  const bucketArn = `arn:${isAws ? findPartition(region) : 'aws'}:s3:::${bucket}`;
  const kmsKey = encryption?.kmsKey ?? facts?.kmsKey;
  const usesKms = isAws && (kmsKey !== undefined || encryption?.algorithm.startsWith('aws:kms') === true);
  const toResource = (namePrefix: string): string => `${bucketArn}/${prefix}${namePrefix}*`;
  const wholeStore = toResource('');
  const ownObjects = scope ? [...scope.own, '.lock-probe-', '.setup-probe/'].map(toResource) : wholeStore;
  const readActions = [
    's3:GetObject',
    's3:GetObjectVersion',
    ...when(locks, 's3:GetObjectRetention', 's3:GetObjectLegalHold'),
  ];
  const changeActions = [
    ...when(!isAws, 's3:PutObject'),
    ...when(locks, 's3:PutObjectRetention'),
    // In a bucket with versions, AWS needs s3:DeleteObject only to hide an object behind a delete marker.
    ...when(deletes && !(isAws && locks), 's3:DeleteObject'),
    ...when(deletes, 's3:DeleteObjectVersion'),
  ];
  // The lock test overwrites its own object. After a key rotation, retention signs a locked marker again.
  const replaceablePrefixes = ['.lock-probe-', ...when(deletes, scope?.forgotten ?? 'clusters/*/forgotten/')];
  const denyLocks = (Condition: Statement['Condition']): Statement => ({
    Effect: 'Deny',
    Action: ['s3:PutObject', 's3:PutObjectRetention'],
    Resource: wholeStore,
    Condition,
  });
  const maxLockDays = computeMaxLockDays((address.lock ?? facts?.defaultLock ?? DEFAULT_LOCK).days);
  return {
    Version: '2012-10-17',
    Statement: [
      allow(bucketArn, [
        's3:ListBucket',
        's3:ListBucketVersions',
        's3:GetBucketVersioning',
        's3:GetBucketObjectLockConfiguration',
        's3:GetLifecycleConfiguration',
        ...when(isAws, 's3:GetEncryptionConfiguration'),
      ]),
      allow(wholeStore, readActions),
      ...when(changeActions.length > 0, allow(ownObjects, changeActions)),
      ...(scope && locks ? [allow(scope.shared.map(toResource), ['s3:PutObjectRetention'])] : []),
      ...when(isAws, allow(ownObjects, ['s3:PutObject'], { Null: { 's3:if-none-match': 'false' } })),
      ...when(
        isAws && locks,
        allow(replaceablePrefixes.map(toResource), ['s3:PutObject']),
        denyLocks({ NumericGreaterThan: { 's3:object-lock-remaining-retention-days': String(maxLockDays) } }),
        denyLocks({ StringEquals: { 's3:object-lock-event-hold': 'ON' } }),
      ),
      ...when(
        usesKms,
        allow(formatKmsResource(kmsKey, region), ['kms:GenerateDataKey', 'kms:Decrypt'], {
          StringLike: { 'kms:ViaService': `s3.${region ?? '*'}.amazonaws.com` },
        }),
      ),
    ],
  };
}

function allow(
  Resource: Statement['Resource'],
  Action: readonly string[],
  Condition?: Statement['Condition'],
): Statement {
  return { Effect: 'Allow', Action, Resource, ...(Condition && { Condition }) };
}

function when<Item>(condition: boolean, ...items: Item[]): Item[] {
  return condition ? items : [];
}

function findPartition(region = ''): string {
  return (
    Object.entries(PARTITIONS_BY_REGION_PREFIX).find(([prefix]) => region.startsWith(prefix))?.[1] ?? 'aws'
  );
}

/** A policy cannot name a key by its alias, so an alias needs the wildcard. */
function formatKmsResource(key: string | undefined, region: string | undefined): string {
  if (key === undefined || /(^|:)alias\//.test(key)) return '*';
  return key.startsWith('arn:') ? key : `arn:${findPartition(region)}:kms:${region ?? '*'}:*:key/${key}`;
}
