import { setTimeout as sleep } from 'node:timers/promises';
import { ApiProblem, bodyOf, type KlosetClient } from '@etcd-kloset/client';

const POLL_MS = 1000;
const CONNECT_ATTEMPTS = 120;
/** The services retry for an hour while a store is unavailable, which is too long for a test. */
const RETRY_TIMEOUT_MS = 60_000;

export interface SmokeTest {
  readonly clusters: readonly string[];
  readonly webhooks: readonly string[];
  readonly log: (line: string) => void;
  /** How long a backup may keep failing before the test reports its error. */
  readonly retryTimeoutMs?: number;
}

interface Outcome {
  readonly passed: boolean;
  readonly detail: string;
}

/**
 * Backs up each cluster and sends a test notification to each webhook, and logs one line for each.
 *
 * @returns whether every backup was verified and every notification was delivered
 */
export async function runSmokeTest(
  client: KlosetClient,
  { clusters, webhooks, log, retryTimeoutMs = RETRY_TIMEOUT_MS }: SmokeTest,
): Promise<boolean> {
  await waitForApi(client);
  log('ok      The API accepts the admin key.');
  if (clusters.length === 0) log('skipped No backup was tested, because the configuration has no cluster.');
  const checks = [
    ...clusters.map((name) => ({
      subject: `Backup of ${name}`,
      run: () => testClusterBackup(client, name, retryTimeoutMs),
    })),
    ...webhooks.map((name) => ({
      subject: `Notification to ${name}`,
      run: () => testWebhookDelivery(client, name),
    })),
  ];
  let allPassed = true;
  for (const { subject, run } of checks) {
    const { passed, detail } = await run();
    log(`${passed ? 'ok     ' : 'FAILED '} ${subject}: ${detail}`);
    allPassed &&= passed;
  }
  return allPassed;
}

/** A new pod cannot connect until the Service and the network policies know about it. */
async function waitForApi(client: KlosetClient): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      await bodyOf(client.GET('/v1/stores'));
      return;
    } catch (error) {
      if ((error instanceof ApiProblem && error.status < 500) || attempt === CONNECT_ATTEMPTS) throw error;
      await sleep(POLL_MS);
    }
  }
}

async function testClusterBackup(
  client: KlosetClient,
  cluster: string,
  retryTimeoutMs: number,
): Promise<Outcome> {
  const { job } = await bodyOf(
    client.POST('/v1/clusters/{cluster}/backups', { params: { path: { cluster } } }),
  );
  let deadline: number | undefined;
  for (;;) {
    const { state, result, error } = await bodyOf(
      client.GET('/v1/jobs/{job}', { params: { path: { job: job.id } } }),
    );
    if (state === 'committed') {
      const { snapshot, revision, proof } = result!;
      return {
        passed: proof === 'proven',
        detail: `snapshot ${snapshot}, revision ${revision}, proof: ${proof}`,
      };
    }
    if (error !== undefined) deadline ??= Date.now() + retryTimeoutMs;
    const keepsFailing = state === 'delayed' && Date.now() >= (deadline ?? Infinity);
    if (state === 'failed' || state === 'cancelled' || keepsFailing)
      return { passed: false, detail: describeFailure(error) ?? state };
    await sleep(POLL_MS);
  }
}

async function testWebhookDelivery(client: KlosetClient, webhook: string): Promise<Outcome> {
  const { delivered, error } = await bodyOf(
    client.POST('/v1/webhooks/{webhook}/test', { params: { path: { webhook } } }),
  );
  return { passed: delivered, detail: describeFailure(error) ?? 'delivered' };
}

function describeFailure(
  error: { readonly message: string; readonly advice?: string } | undefined,
): string | undefined {
  return error && [error.message, error.advice].filter(Boolean).join(' ');
}
