import { fork } from 'node:child_process';
import { on, once } from 'node:events';
import path from 'node:path';
import { type ChurnReport } from '@etcd-kloset/testing';
import { type TestStore } from '../e2e/support/test-store.ts';
// Only the types: the program starts as soon as it is loaded.
import type { FollowerOrder, FollowerReport } from './follower-main.ts';

export interface FollowerCost {
  /** The change log is stored up to this revision. */
  readonly revision: number;
  /** The follower's CPU time in milliseconds. */
  readonly own: number;
  /** Bytes of keys and values read from etcd. */
  readonly received: number;
  readonly objects: number;
  /** Bytes uploaded. */
  readonly sent: number;
}

/** An hour of writes takes about 15 seconds, so this interval gives about one segment per simulated minute. */
const SEGMENT_INTERVAL_MS = 220;

/** Runs continuous backup in another process until everything that `write` wrote is stored. */
export async function followDuring(
  { storeFolder: store, storage, bundle }: TestStore,
  cluster: string,
  endpoints: readonly string[],
  write: () => Promise<ChurnReport>,
  options: Pick<FollowerOrder, 'everyMs' | 'takesExtraBases'> = { everyMs: SEGMENT_INTERVAL_MS },
): Promise<FollowerCost> {
  const before = await measureChangeLog(storage);
  const follower = fork(path.join(import.meta.dirname, 'follower-main.ts'), { serialization: 'advanced' });
  const reports = on(follower, 'message', { close: ['exit'] }) as AsyncIterableIterator<[FollowerReport]>;
  follower.send({ store, bundle, cluster, endpoints, ...options } satisfies FollowerOrder);
  await reports.next();
  const { revision, bytes: received } = await write();
  for await (const [{ revision: stored, processorMs: own }] of reports) {
    if (stored < Number(revision)) continue;
    follower.send('end');
    await once(follower, 'exit');
    const after = await measureChangeLog(storage);
    const [objects, sent] = [after.objects - before.objects, after.sent - before.sent];
    return { revision: stored, own, received, objects, sent };
  }
  throw new Error('the follower exited early');
}

async function measureChangeLog(storage: TestStore['storage']): Promise<{ objects: number; sent: number }> {
  let [objects, sent] = [0, 0];
  for await (const { size } of storage.list('followed/')) {
    objects++;
    sent += size;
  }
  return { objects, sent };
}
