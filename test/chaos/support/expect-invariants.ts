import { readdirSync } from 'node:fs';
import path from 'node:path';
import {
  backupsQueue,
  CHUNKS_QUEUE,
  putsQueue,
  queueDepths,
  type QueueName,
  type RedisHandle,
  REQUESTS_QUEUE,
  Staging,
} from '@etcd-kloset/jobs/internal';
import { runJson } from '../../e2e/support/command.ts';
import { storeArguments } from '../../e2e/support/services/test-store.ts';
import { type TestSystem } from '../../e2e/support/services/test-system.ts';
import { requestWithFailover, type JobAnswer, type Replicas } from './request-with-failover.ts';
import { eventually } from '../../e2e/support/eventually.ts';
import { type Accepted, type Ledger } from './ledger.ts';

/**
 * The time for pending work to finish after the last fault. It covers a lock expiry, retry delays, and the
 * API's one-minute checks.
 */
const ENDS_WITHIN_MS = 300_000;
const EMPTIES_WITHIN_MS = 180_000;

/**
 * Asserts that every accepted request finishes, and that waiting clients and the event stream get its
 * outcome.
 */
export async function expectAllRequestsFinish(api: Replicas, ledger: Ledger): Promise<void> {
  await eventually('every waiting client gets a result', ENDS_WITHIN_MS, () =>
    describeItems([...ledger.following].map(([id, { isReported }]) => (isReported ? undefined : id))),
  );
  await Promise.all([...ledger.following.values()].map(({ ended }) => ended));
  ledger.following.clear();
  // This comes second, because a waiting client repeats a request that Redis has lost.
  await eventually('all requests end', ENDS_WITHIN_MS, async () => {
    const open = await Promise.all(ledger.unresolved.map((each) => pollRequest(api, ledger, each)));
    return describeItems(open);
  });
  await eventually('every backup has a final event', ENDS_WITHIN_MS, () =>
    describeItems(
      [...ledger.outcomes].map(([id, outcome]) =>
        outcome.state === 'lost' || ledger.withFinalEvent.has(outcome.backup)
          ? undefined
          : `${id} (${outcome.state})`,
      ),
    ),
  );
}

/** Records the request's outcome if it has finished. Otherwise returns a description of its state. */
async function pollRequest(api: Replicas, ledger: Ledger, accepted: Accepted): Promise<string | undefined> {
  const { id, via } = accepted;
  const { status, body } = await requestWithFailover<JobAnswer>(api, 'GET', `/v1/jobs/${id}`);
  if (status === 200) return ledger.resolve(id, body) ? undefined : `${id} (${via}) is ${body.state}`;
  if (status === 404 && ledger.mayBeLost(accepted)) {
    ledger.outcomes.set(id, { state: 'lost' });
    return undefined;
  }
  return `${id} (${via}, answered at ${new Date(accepted.answeredAt).toISOString()}): ${JSON.stringify(body)}`;
}

/**
 * Asserts that the queues, staging and the spool folder become empty, and that no cluster is marked as
 * running a backup.
 */
export async function expectAllEmpty({ redis, folder }: TestSystem): Promise<void> {
  const backups = ['main', 'other'].map(backupsQueue);
  const puts = ['main', 'other'].map((store) => putsQueue({ kind: 'local', store }));
  const names: QueueName[] = [REQUESTS_QUEUE, CHUNKS_QUEUE, ...backups, ...puts];
  await eventually('the queues are empty', EMPTIES_WITHIN_MS, async () =>
    describeItems(
      (await queueDepths(redis, names)).map(({ queue, waiting, active, delayed, waitingChildren }) => {
        const left = waiting + active + delayed + waitingChildren;
        return left === 0
          ? undefined
          : `${queue}: ${waiting} waiting, ${active} active, ${delayed} delayed, ${waitingChildren} waiting for children`;
      }),
    ),
  );
  const staging = new Staging(redis, {
    totalBytes: 1,
    perStoreBytes: 1,
    perBackupBytes: 1,
    expiryMs: 600_000,
  });
  await eventually('staging is empty', EMPTIES_WITHIN_MS, async () => {
    const { total } = await staging.usage();
    const keys = await listRedisKeys(redis, 'staging:*');
    return total === 0 && keys.length === 0 ? undefined : `${total} bytes; ${keys.join(', ')}`;
  });
  staging.close();
  await eventually('no cluster is marked as running a backup', EMPTIES_WITHIN_MS, async () =>
    describeItems(await listRedisKeys(redis, 'running:*')),
  );
  await eventually('the spool is empty', EMPTIES_WITHIN_MS, () =>
    describeItems(readdirSync(path.join(folder, 'spool'))),
  );
}

interface Listed {
  readonly snapshot: string;
  readonly cluster: string;
  readonly proof: string;
  readonly revision: number;
}

/**
 * Asserts that every reported snapshot is in its store with the reported proof, and that the store passes a
 * full check.
 */
export async function expectAllStored({ stores }: TestSystem, ledger: Ledger): Promise<void> {
  for (const store of Object.values(stores)) {
    const found = await runJson<Listed[]>(['snapshots', ...storeArguments(store)]);
    const byId = new Map(found.map((each) => [each.snapshot, each]));
    for (const { snapshot, cluster, proof, revision, ...received } of ledger.reported.values()) {
      if (received.store === store.name)
        expect(byId.get(snapshot)).toMatchObject({ snapshot, cluster, proof, revision });
    }
    const check = await runJson<{ readonly sound: boolean; readonly snapshots: number }>([
      ...['check', '--read-data'],
      ...storeArguments(store),
    ]);
    expect(check.sound).toBe(true);
    // A scheduled backup may have added a snapshot in the meantime.
    expect(check.snapshots).toBeGreaterThanOrEqual(found.length);
  }
}

async function listRedisKeys({ client, prefix }: RedisHandle, pattern: string): Promise<string[]> {
  const found = await client.keys(`${prefix}:${pattern}`);
  return found.map((key) => key.slice(prefix.length + 1));
}

function describeItems(items: readonly (string | undefined)[]): string | undefined {
  const reportedItems = items.filter((item) => item !== undefined);
  return reportedItems.length === 0
    ? undefined
    : `${reportedItems.length} left: ${reportedItems.slice(0, 10).join('; ')}`;
}
