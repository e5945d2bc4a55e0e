/* The IAM policy of the hosts' credentials, for an operator who has yet to create them. */
import { isKlosetError, UsageError } from '@etcd-kloset/errors';
import { detectStorageKind } from '@etcd-kloset/storage/backends';
import { buildS3Policy, readBucketFacts, type S3Policy } from '@etcd-kloset/storage/s3-access';
import { type Session } from './session.ts';

const CREDENTIAL_ERRORS = ['setup.no-credentials', 'storage.denied', 'storage.bad-credentials'];

export async function printHostPolicy(session: Session): Promise<0> {
  const { options, report } = session;
  if (options.store === undefined || detectStorageKind(options.store) !== 's3')
    throw new UsageError(
      '--print-policy needs an S3 store.',
      'Give --store STORE, such as s3://etcd-backups/prod?region=eu-central-1.',
    );
  const { policy, assumptions } = await proposePolicy(session, options.store);
  assumptions.forEach(report.warn);
  // --json: with --print-policy
  report.answer(policy, () => formatPolicy(policy));
  return 0;
}

/** Adds the policy to the message of an error that other credentials would correct, and rethrows the error. */
export async function rethrowWithPolicy(session: Session, address: string, error: unknown): Promise<never> {
  if (detectStorageKind(address) === 's3' && isKlosetError(error) && CREDENTIAL_ERRORS.includes(error.code)) {
    const { policy, assumptions } = await proposePolicy(session, address);
    assumptions.forEach(session.report.warn);
    session.report.adviseOnFailure(
      () => `No host was changed. The credentials need this policy:\n${formatPolicy(policy)}`,
    );
  }
  throw error;
}

/** Formats the S3 policy as JSON, with one statement on each line. */
export function formatPolicy({ Version, Statement }: S3Policy): string {
  const statements = Statement.map((statement) => `  ${JSON.stringify(statement)}`).join(',\n');
  return `{"Version":"${Version}","Statement":[\n${statements}\n]}`;
}

async function proposePolicy(
  { options, signal }: Session,
  address: string,
): Promise<{ policy: S3Policy; assumptions: string[] }> {
  const bucket = await readBucketFacts(address, signal);
  const { hasObjectLock, usesCustomerKey } = bucket;
  const locks = hasObjectLock.answer !== 'no';
  const deletes = locks || options.allowDelete === true || options.retentionOnly === true;
  return {
    policy: buildS3Policy(address, { locks, deletes }, bucket),
    assumptions: [
      hasObjectLock.answer === 'unknown' &&
        `the policy assumes that the bucket has Object Lock; otherwise remove its two Delete actions (${hasObjectLock.reason})`,
      usesCustomerKey.answer === 'unknown' &&
        `the policy assumes that the bucket has no default KMS key; otherwise add &sse=aws:kms&kms-key=ARN to the address (${usesCustomerKey.reason})`,
    ].filter((each) => each !== false),
  };
}
