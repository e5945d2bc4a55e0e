import { formatCount, formatCountWithNoun } from '@etcd-kloset/errors';
import { type EtcdClient, readRangeInPages } from '@etcd-kloset/etcd';
import { createSecretReadCheck, KubernetesError, type SecretReadProblem } from '@etcd-kloset/kubernetes';
import { type ApiServerPlan, type RehearsalCheck } from './job.ts';

const PAGE_KEYS = 500;

/**
 * Reads every stored Secret with the backed-up encryption configuration. An API server that cannot decrypt one may never
 * become ready, so it could not name the cause.
 */
export async function checkSecrets(
  client: Pick<EtcdClient, 'readKeyValuePage'>,
  { secretKeyPrefix, encryptionConfig }: Pick<ApiServerPlan, 'secretKeyPrefix' | 'encryptionConfig'>,
): Promise<RehearsalCheck> {
  const name = 'secrets';
  const problems: (SecretReadProblem & { readonly secret: string })[] = [];
  let secretCount = 0;
  try {
    const findProblem = createSecretReadCheck(encryptionConfig);
    const rangeEnd = Buffer.from(secretKeyPrefix.replace(/\/$/, '0'));
    for await (const { keys } of readRangeInPages({ key: Buffer.from(secretKeyPrefix), rangeEnd }, (part) =>
      client.readKeyValuePage({ ...part, limit: PAGE_KEYS }),
    )) {
      secretCount += keys.length;
      for (const { key, value } of keys) {
        const problem = findProblem(key, value);
        if (problem !== undefined)
          problems.push({ ...problem, secret: Buffer.from(key).toString().slice(secretKeyPrefix.length) });
      }
    }
  } catch (error) {
    if (!(error instanceof KubernetesError)) throw error;
    return { name, status: 'failed', detail: `the encryption configuration is invalid\n${error.message}` };
  }
  const total = formatCountWithNoun(secretCount, 'Secret');
  const describe = (found: typeof problems, verdict: string): string =>
    `${formatCount(found.length)} of ${total} ${verdict}\n${found[0]!.secret}: ${found[0]!.reason}`;
  const failures = problems.filter(({ answer }) => answer === 'no');
  if (failures.length > 0)
    return {
      name,
      status: 'failed',
      detail: describe(failures, 'cannot be decrypted'),
      remedy: 'Correct the encryption configuration on the control-plane hosts, and take a new backup.',
    };
  if (problems.length > 0)
    return {
      name,
      status: 'warning',
      detail: describe(problems, 'could not be tested'),
      remedy: 'A rehearsal has no network, so it cannot use a KMS.',
    };
  const method =
    encryptionConfig === undefined
      ? 'without encryption at rest'
      : "with the backup's encryption configuration";
  return { name, status: 'passed', detail: `${total} can be read ${method}` };
}
