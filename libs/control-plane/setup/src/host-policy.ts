/* The IAM policy of the hosts' credentials, for an operator who has yet to create them. */
import { UsageError } from '@etcd-kloset/errors';
import { DEFAULT_LOCK, findParameter } from '@etcd-kloset/storage';
import { detectStorageKind } from '@etcd-kloset/storage/backends';
import { buildS3Policy, readBucketFacts, type S3Policy } from '@etcd-kloset/storage/s3-access';
import { listClusterPrefixes } from '@etcd-kloset/kloset';
import { isCredentialError } from './probe-permissions.ts';
import { type Session } from './session.ts';
import { type SetupKeys } from './setup-keys.ts';
import { sharesAccessKey } from './store-access.ts';

export async function printHostPolicy(session: Session): Promise<0> {
  const { options, report } = session;
  if (options.store === undefined || detectStorageKind(options.store) !== 's3')
    throw new UsageError(
      '--print-policy needs an S3 store.',
      'Give --store STORE, such as s3://etcd-backups/prod?region=eu-central-1.',
    );
  const { policy, assumptions } = await proposePolicy(
    session,
    options.store,
    await session.openGivenKeys(options.store),
  );
  assumptions.forEach(report.warn);
  // --json: with --print-policy
  report.answer(policy, () => formatPolicy(policy));
  return 0;
}

/** Adds the policy to the message of an error that other credentials would correct, and rethrows the error. */
export async function rethrowWithPolicy(session: Session, address: string, error: unknown): Promise<never> {
  if (detectStorageKind(address) === 's3' && isCredentialError(error)) {
    // The same credentials may keep the owner key from opening the store.
    const keys = await session.openGivenKeys(address).catch(() => undefined);
    const { policy, assumptions } = await proposePolicy(session, address, keys);
    assumptions.forEach(session.report.warn);
    session.report.adviseOnFailure(
      () => `No host was changed. The credentials need this IAM policy:\n${formatPolicy(policy)}`,
    );
  }
  throw error;
}

/** Formats the S3 policy as JSON, with one statement on each line. */
export function formatPolicy({ Version, Statement }: S3Policy): string {
  const statements = Statement.map((statement) => `  ${JSON.stringify(statement)}`).join(',\n');
  return `{"Version":"${Version}","Statement":[\n${statements}\n]}`;
}

/** Adds what `copy` needs in a second S3 store that the hosts reach with the same access key. */
export function addSecondStoreToPolicy(policy: S3Policy, secondAddress: string): S3Policy {
  const locks = findParameter(secondAddress, 'lock') !== undefined;
  const { Statement } = buildS3Policy(secondAddress, { locks, deletes: false });
  return { ...policy, Statement: [...policy.Statement, ...Statement] };
}

/** Limits a policy to one cluster. The names of the cluster's folders are known only with a key of the store. */
export function findPolicyScope(
  keys: SetupKeys | undefined,
  cluster = keys?.ring.clusterOnly?.name,
): ReturnType<typeof listClusterPrefixes> | undefined {
  return keys === undefined || cluster === undefined
    ? undefined
    : listClusterPrefixes(keys.ring.getClusterId(cluster));
}

async function proposePolicy(
  { options, signal }: Session,
  address: string,
  keys: SetupKeys | undefined,
): Promise<{ policy: S3Policy; assumptions: string[] }> {
  const bucket = await readBucketFacts(address, signal);
  const { hasObjectLock, usesCustomerKey } = bucket;
  const locks = hasObjectLock.answer !== 'no';
  const deletes =
    keys?.ring.role !== 'writer' && (locks || options.allowDelete === true || options.retentionOnly === true);
  const scope = findPolicyScope(keys, options.cluster);
  const policy = buildS3Policy(address, { locks, deletes, scope }, bucket);
  const { secondStore = '' } = options;
  const isKeyShared = options.secondStoreCredentials === undefined && sharesAccessKey(address, secondStore);
  const limitsLocks = policy.Statement.some(({ Effect }) => Effect === 'Deny');
  return {
    policy: isKeyShared ? addSecondStoreToPolicy(policy, secondStore) : policy,
    assumptions: [
      scope === undefined &&
        (options.cluster ?? keys) !== undefined &&
        'the IAM policy covers the whole store; for one cluster of an existing store, give both --cluster and --key-file',
      hasObjectLock.answer === 'unknown' &&
        `the IAM policy assumes that the bucket has Object Lock; otherwise remove its Delete actions (${hasObjectLock.reason})`,
      limitsLocks &&
        (findParameter(address, 'lock') ?? bucket.defaultLock) === undefined &&
        `the IAM policy assumes a lock period of ${DEFAULT_LOCK.days} days; for a longer one, add it to the address, such as &lock=compliance:90d`,
      usesCustomerKey.answer === 'unknown' &&
        `the IAM policy assumes that the bucket has no default KMS key; otherwise add &sse=aws:kms&kms-key=ARN to the address (${usesCustomerKey.reason})`,
    ].filter((each) => each !== false),
  };
}
