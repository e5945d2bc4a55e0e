import { setTimeout as sleep } from 'node:timers/promises';
import { ApiProblem, bodyOf, type KlosetClient } from '@etcd-kloset/client';
import { formatCountWithNoun } from '@etcd-kloset/errors';
import { pollUntil } from '@etcd-kloset/timing';

const POLL_MS = 1000;
const CONNECT_ATTEMPTS = 120;
const MAX_STORES = 200;
/**
 * The smoke test has its own retry timeout, because the services retry for an hour while a store is unavailable. It
 * covers the time in which the join jobs reconnect after an upgrade.
 */
const RETRY_TIMEOUT_MS = 120_000;

export interface SmokeTest {
  /** If the list is empty, the test chooses one of the clusters that have joined or were registered. */
  readonly clusters: readonly string[];
  readonly webhooks: readonly string[];
  readonly log: (line: string) => void;
  /** How long a store or a backup may keep failing before the test reports its error. */
  readonly retryTimeoutMs?: number;
}

interface Outcome {
  readonly passed: boolean;
  readonly detail: string;
}

/**
 * Checks the stores, backs up each cluster and sends a test notification to each webhook, and logs the results. Then
 * logs the recovery sheet of each cluster that has a backup.
 *
 * @returns whether every store can be used, every backup was verified and every notification was delivered
 */
export async function runSmokeTest(
  client: KlosetClient,
  { clusters: namedClusters, webhooks, log, retryTimeoutMs = RETRY_TIMEOUT_MS }: SmokeTest,
): Promise<boolean> {
  await waitForApi(client);
  log('ok      The API accepts the admin key.');
  let allPassed = true;
  const reportCheck = (subject: string, { passed, detail }: Outcome): void => {
    log(`${passed ? 'ok     ' : 'FAILED '} ${subject}: ${detail}`);
    allPassed &&= passed;
  };
  const storeFailures = await listStoreFailures(client, retryTimeoutMs);
  if (storeFailures.length === 0) log('ok      The API can read every store.');
  for (const { name, detail } of storeFailures) reportCheck(`Store ${name}`, { passed: false, detail });
  const clusters = namedClusters.length > 0 ? namedClusters : await chooseCluster(client);
  if (clusters.length === 0) log('skipped No backup was tested, because the services back up no cluster.');
  const recoverySheets: string[] = [];
  for (const cluster of clusters) {
    const { snapshot, ...outcome } = await testClusterBackup(client, cluster, retryTimeoutMs);
    reportCheck(`Backup of ${cluster}`, outcome);
    if (snapshot === undefined) continue;
    const snapshotRequestParams = { path: { snapshot }, query: { cluster } };
    const { join } = await bodyOf(client.GET('/v1/clusters/{cluster}', { params: { path: { cluster } } }));
    if (join !== undefined) {
      const { attachments } = await bodyOf(
        client.GET('/v1/snapshots/{snapshot}', { params: snapshotRequestParams }),
      );
      reportCheck(`Host files of ${cluster}`, checkBackupHasPkiFiles(attachments.map(({ name }) => name)));
    }
    recoverySheets.push(
      (await bodyOf(client.GET('/v1/snapshots/{snapshot}/recovery', { params: snapshotRequestParams })))
        .sheet,
    );
  }
  for (const name of webhooks)
    reportCheck(`Notification to ${name}`, await testWebhookDelivery(client, name));
  for (const sheet of recoverySheets) log(`\n${sheet}`);
  return allPassed;
}

/**
 * Returns at most one cluster that the services back up. A healthy one is preferred, because the test is about the
 * installation, and should not fail for the outage of one cluster in a fleet.
 */
async function chooseCluster(client: KlosetClient): Promise<string[]> {
  const unhealthyNames: string[] = [];
  let cursor: string | undefined;
  do {
    const page = await bodyOf(client.GET('/v1/clusters', { params: { query: { cursor } } }));
    for (const { name, endpoints, suspended, status } of page.items) {
      if (endpoints.length === 0 || suspended === true) continue;
      if (status.health.status === 'healthy') return [name];
      unhealthyNames.push(name);
    }
    cursor = page.next;
  } while (cursor !== undefined);
  return unhealthyNames.slice(0, 1);
}

function checkBackupHasPkiFiles(names: readonly string[]): Outcome {
  // kubeadm's `certificatesDir` can be any folder. With an external authority, it has no ca.key.
  return names.some((name) => /\/(ca|sa)\.key$/.test(name))
    ? {
        passed: true,
        detail: `${formatCountWithNoun(names.length, 'file')}, with the certificate authorities`,
      }
    : {
        passed: false,
        detail:
          'the backup has none, so lost hosts could not be replaced. The log of the join job names the cause.',
      };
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

interface StoreFailure {
  readonly name: string;
  readonly detail: string;
}

/** The API reports its last scan of each store, so a failure counts only if it lasts until the timeout. */
function listStoreFailures(client: KlosetClient, timeoutMs: number): Promise<StoreFailure[]> {
  let failures: StoreFailure[];
  const probe = async (): Promise<StoreFailure[] | false> => {
    const { items } = await bodyOf(client.GET('/v1/stores', { params: { query: { limit: MAX_STORES } } }));
    failures = items
      .filter(({ id, error }) => id === undefined || error !== undefined)
      .map(({ name, error }) => ({
        name,
        detail: describeFailure(error) ?? 'the API has not opened it yet. Its log names the cause.',
      }));
    return failures.length === 0 && failures;
  };
  return pollUntil(probe, { intervalMs: POLL_MS, timeoutMs, onTimeout: () => failures });
}

type BackupOutcome = Outcome & { readonly snapshot?: string };

async function testClusterBackup(
  client: KlosetClient,
  cluster: string,
  retryTimeoutMs: number,
): Promise<BackupOutcome> {
  const { job } = await bodyOf(
    client.POST('/v1/clusters/{cluster}/backups', { params: { path: { cluster } } }),
  );
  let retryDeadlineMs: number | undefined;
  const readOutcome = async (): Promise<BackupOutcome | undefined> => {
    const { state, result, error } = await bodyOf(
      client.GET('/v1/jobs/{job}', { params: { path: { job: job.id } } }),
    );
    if (state === 'committed') {
      const { snapshot, revision, proof } = result!;
      return {
        snapshot,
        passed: true,
        detail: `snapshot ${snapshot}, revision ${revision}, proof: ${proof}`,
      };
    }
    if (error !== undefined) retryDeadlineMs ??= Date.now() + retryTimeoutMs;
    const isRetryingPastDeadline = state === 'delayed' && Date.now() >= (retryDeadlineMs ?? Infinity);
    if (state === 'failed' || state === 'cancelled' || isRetryingPastDeadline)
      return { passed: false, detail: describeFailure(error) ?? state };
    return undefined;
  };
  return pollUntil(readOutcome, { intervalMs: POLL_MS });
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
