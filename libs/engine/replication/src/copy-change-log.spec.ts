import { utimes } from 'node:fs/promises';
import path from 'node:path';
import {
  changeLogObjectName,
  listSegments,
  newTimestampedId,
  putSegment,
  type Store,
  parseIdTime,
} from '@etcd-kloset/kloset';
import { joinSegmentsNow } from '@etcd-kloset/kloset/testing';
import { StorageError } from '@etcd-kloset/storage';
import { bindStorageMethods, putSnapshotWithRandomChunks } from '@etcd-kloset/snapshot-io/testing';
import { makeCopiedStores, type CopiedStores } from './spec-support/copied-stores.ts';
import { copyChangeLog } from './copy-change-log.ts';
import { copyPlannedSnapshots } from './copy-planned-snapshots.ts';
import { planCopy, type CopyPlan } from './plan-copy.ts';

const HOUR = 3_600_000;
const now = Date.now();
const ago = (hours: number): Date => new Date(now - hours * HOUR);
const NO_ROWS = { bytes: Buffer.of(), lengths: new Uint32Array(), tombstones: new Uint8Array() };

let stores: CopiedStores;
let plan: CopyPlan;
let which: { readonly cluster: string; readonly snapshots: readonly string[] };
beforeEach(async () => {
  stores = await makeCopiedStores();
  const { id } = await putSnapshotWithRandomChunks(stores.test, ago(10).toISOString(), 1);
  plan = await planCopy(stores.from, stores.to, stores.test.cluster.id, [id]);
  which = { cluster: plan.cluster, snapshots: [id] };
});
afterEach(() => stores.remove());

const follow = (hours: number): Promise<string> =>
  putSegment(
    stores.test.cluster,
    { etcdCluster: 'cdf818194e3a8c32', after: 1, to: 1, times: [] },
    NO_ROWS,
    ago(hours),
  );
const idsIn = async (store: Store): Promise<string[]> =>
  (await listSegments({ store, id: plan.cluster })).map(({ id }) => id);

describe('copying the change log', () => {
  it('copies the missing segments unchanged, from the oldest snapshot in the target on', async () => {
    await follow(12);
    const [first, second] = [await follow(9), await follow(8)];
    const dry = await copyChangeLog(stores.from, stores.to, which, { dryRun: true });
    expect([dry.objects, await idsIn(stores.to)]).toEqual([2, []]);
    await copyPlannedSnapshots(stores.from, stores.to, plan);
    const carried: number[] = [];
    const done = await copyChangeLog(stores.from, stores.to, which, {
      onCopied: (size) => carried.push(size),
    });
    expect(done).toEqual(dry);
    expect(carried.reduce((sum, size) => sum + size, 0)).toBe(done.bytes);
    expect(await idsIn(stores.to)).toEqual([first, second]);
    const name = changeLogObjectName(plan.cluster, first);
    expect(await stores.to.storage.get(name)).toEqual(await stores.from.storage.get(name));
    expect(await copyChangeLog(stores.from, stores.to, which)).toEqual({ objects: 0, bytes: 0 });
  });

  it('copies merged segments, and does not copy their parts again', async () => {
    const ids = [await follow(9), await follow(9), await follow(8)];
    await copyChangeLog(stores.from, stores.to, which);
    await joinSegmentsNow(stores.test.cluster);
    const late = await follow(9);
    expect(await copyChangeLog(stores.from, stores.to, which)).toMatchObject({ objects: 2 });
    const there = async (): Promise<unknown> => [...new Set(await idsIn(stores.to))];
    expect(await there()).toEqual([...ids, late].sort());
    // Simulate a source that may not delete the merged parts, and a target that has deleted them.
    for (const id of ids) await stores.to.storage.delete(changeLogObjectName(plan.cluster, id));
    expect(await there()).toEqual([ids[0]!, ids[1]!, late].sort());
    expect(await copyChangeLog(stores.from, stores.to, which)).toMatchObject({ objects: 1 });
    expect(await there()).toEqual([...ids, late].sort());
  });

  it.each([
    ['gives a new target the whole change log', [], [240, 220, 190, 100]],
    ['fills the gap since the last copy', [240], [240, 220, 190, 100]],
    ['copies older segments if the first restore points of the week need them', [100], [190, 100]],
    ['does not repeat what the target has pruned', [220], [220, 190, 100]],
  ])('%s', async (_, hoursInTarget: number[], expectedHours) => {
    for (const hours of [240, 220, 190, 100]) {
      const name = changeLogObjectName(plan.cluster, await follow(hours));
      await utimes(path.join(stores.test.folder, name), ago(hours), ago(hours));
      if (!hoursInTarget.includes(hours)) continue;
      await stores.to.storage.put(name, await stores.from.storage.get(name));
      await utimes(path.join(stores.toFolder, name), ago(hours), ago(hours));
    }
    await copyChangeLog(stores.from, stores.to, {
      ...which,
      snapshots: [newTimestampedId(ago(250)), newTimestampedId(ago(200))],
    });
    expect((await idsIn(stores.to)).map(parseIdTime)).toEqual(expectedHours.map(ago));
  });

  it('skips a corrupt segment with a warning', async () => {
    const [bad, good] = [await follow(9), await follow(8)];
    const name = changeLogObjectName(plan.cluster, bad);
    const bytes = await stores.from.storage.get(name);
    await stores.from.storage.delete(name);
    await stores.from.storage.put(name, bytes.subarray(1));
    const warnings: string[] = [];
    await copyChangeLog(stores.from, stores.to, which, { warn: (sentence) => warnings.push(sentence) });
    expect(await idsIn(stores.to)).toEqual([good]);
    expect(warnings).toEqual([expect.stringContaining(name)]);
  });

  it('warns once if the target rejects every segment', async () => {
    for (let each = 0; each < 20; each++) await follow(9 - each / 10);
    const put = (): Promise<never> => Promise.reject(new StorageError('storage.denied', 'nobody may'));
    const to = { ...stores.to, storage: { ...bindStorageMethods(stores.to.storage), put } };
    const warnings: string[] = [];
    await copyChangeLog(stores.from, to, which, { warn: (sentence) => warnings.push(sentence) });
    expect(warnings).toEqual(['the change log was not copied: nobody may']);
  });
});
