import { setTimeout as sleep } from 'node:timers/promises';
import { type EventType, readEvents, type RedisHandle } from '@etcd-kloset/jobs';
import { pollUntil } from '@etcd-kloset/timing';
import { type ApiAddress, backupThroughApi, callApi, getJson } from '../e2e/support/services/api-calls.ts';

export const CLUSTER = 'large';
const POLL_MS = 500;

/**
 * The work whose memory `memory-bench.ts` measures, in order. Each step rejects if the work fails.
 *
 * @param writeForAnHour simulates an hour of Kubernetes, and returns the last revision
 */
export function listWorkloads(
  api: ApiAddress,
  redis: RedisHandle,
  writeForAnHour: () => Promise<number>,
): [title: string, work: () => Promise<unknown>][] {
  let revision = 0;
  const snapshots: string[] = [];

  /** Waits for one of two events about the newest snapshot. */
  async function waitForEvent(success: EventType, failure: EventType): Promise<void> {
    const options = { from: '0', types: [success, failure], signal: new AbortController().signal };
    for await (const { event } of readEvents(redis, options)) {
      if (event.type === failure) throw new Error(JSON.stringify(event));
      if ('snapshot' in event.data && event.data.snapshot === snapshots.at(-1)) return;
    }
  }

  async function backUp(): Promise<void> {
    const { snapshot, proof } = await backupThroughApi(api, CLUSTER);
    if (proof !== 'proven') throw new Error(`The backup is ${proof}.`);
    snapshots.push(snapshot);
    await waitForEvent('copy.completed', 'copy.failed');
  }

  async function drill(): Promise<void> {
    await callApi(api, 'POST', `/v1/clusters/${CLUSTER}/drill`);
    await waitForEvent('drill.passed', 'drill.failed');
  }

  async function followAnHour(): Promise<void> {
    revision = await writeForAnHour();
    const isStored = async (): Promise<boolean> => {
      const { status } = await getJson<{ status: { followed?: { revision: number } } }>(
        api,
        `/v1/clusters/${CLUSTER}`,
      );
      return (status.followed?.revision ?? 0) >= revision;
    };
    await pollUntil(isStored, { intervalMs: POLL_MS });
  }

  async function maintain(task: 'prune' | 'check'): Promise<void> {
    await callApi(api, 'POST', `/v1/stores/main/maintenance/${task}`);
    await sleep(POLL_MS);
    const isFinished = async (): Promise<boolean> => {
      const tasks = await getJson<Record<typeof task, { state: string; failed?: object; last?: object }>>(
        api,
        '/v1/stores/main/maintenance',
      );
      const { state, failed, last } = tasks[task];
      if (state !== 'idle') return false;
      if (failed !== undefined || last === undefined)
        throw new Error(`The ${task} failed: ${JSON.stringify(failed)}`);
      return true;
    };
    await pollUntil(isFinished, { intervalMs: POLL_MS });
  }

  async function read(route: string, query = ''): Promise<void> {
    const { body } = await callApi(api, 'GET', `/v1/snapshots/latest/${route}?cluster=${CLUSTER}&${query}`);
    await body!.pipeTo(new WritableStream());
  }

  const diff = (): Promise<void> => read('diff', `before=${snapshots[0]!}`);

  return [
    ['start', () => Promise.resolve()],
    ['first backup and its copy', backUp],
    ['an hour of continuous backup', followAnHour],
    ['download of a restore point', () => read('download', `revision=${revision}`)],
    ['second backup and its copy', backUp],
    ['prune', () => maintain('prune')],
    ['check', () => maintain('check')],
    ['drill', drill],
    ['key statistics', () => read('keys')],
    ['browsing', () => read('levels', 'prefix=/registry/')],
    ['diff', diff],
    // The API serves at most two downloads and two diffs at a time.
    [
      'backup, 2 downloads and 2 diffs',
      () => Promise.all([backUp(), read('download'), read('download'), diff(), diff()]),
    ],
  ];
}
