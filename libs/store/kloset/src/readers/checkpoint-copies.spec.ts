import { checkStore } from '../check/check-store.ts';
import { ensureClusterConfigObject } from '../cluster/cluster-config.ts';
import { type Cluster, clusterByName } from '../cluster/cluster-folder.ts';
import { markerName, newTimestampedId, parseIdTime, snapshotRecordName } from '../format/object-names.ts';
import { readNewestCheckpoint } from '../journal/checkpoint-entry.ts';
import { recordForgetting } from '../markers/record-decisions.ts';
import { pruneForgotten } from '../testing/prune-forgotten.ts';
import { findSnapshot, listSnapshots } from '../snapshots/snapshots.ts';
import { putRecord } from '../spec-support/forged-objects.ts';
import { forgeCheckpoint } from '../testing/forge-checkpoint.ts';
import { createMemoryStorage, type MemoryStorage } from '../testing/memory-storage.ts';
import { newStore } from '../testing/new-store.ts';
import { withMemoryCache } from '../store/memory-cache.ts';
import { chooseAndConfirmRestorePoint } from './confirm-restore-point.ts';
import { withReadMemo } from './reader-handles.ts';

let storage: MemoryStorage;
let cluster: Cluster;
/** The first twenty are forgotten, and their locks keep them. */
let ids: string[];

beforeEach(async () => {
  const clock = { now: new Date('2026-03-01T00:00:00Z') };
  storage = createMemoryStorage({ clock, lockDays: 30 });
  const { store, ring } = await newStore(storage);
  cluster = clusterByName(store, ring, 'prod');
  await ensureClusterConfigObject(cluster, 'prod', [], clock.now);
  ids = [];
  while (ids.length < 45) {
    const time = (clock.now = new Date(+clock.now + 3_600_000));
    ids.push(newTimestampedId(time));
    await putRecord(cluster, { id: ids.at(-1)!, cluster: 'prod', time: time.toISOString() });
  }
  await recordForgetting(cluster, ids.slice(0, 20), 'retention', clock.now);
  await pruneForgotten(store, ring);
});

async function forgeLaterTime(id: string): Promise<void> {
  const elsewhere = createMemoryStorage();
  const forger = { ...cluster, store: { ...cluster.store, storage: elsewhere } };
  const name = await putRecord(forger, { id, cluster: 'prod', time: '2026-06-01T00:00:00.000Z' });
  await forgeCheckpoint(cluster, name, await elsewhere.get(name));
}

/** The store gets an invalid marker, and the checkpoint a valid one. */
async function forgeForgetting(id: string): Promise<void> {
  await recordForgetting(cluster, [id], 'retention', new Date());
  const marker = storage.objects.get(markerName(cluster.id, 'forgotten', id))!;
  await forgeCheckpoint(cluster, marker.name, marker.bytes);
  marker.bytes = Buffer.alloc(marker.bytes.length);
}

async function listKeptIds(): Promise<string[]> {
  storage.requests.length = 0;
  return (await listSnapshots([withReadMemo(cluster)])).snapshots.map(({ summary }) => summary.id);
}

describe('a checkpoint', () => {
  it('replaces the requests for the markers and for all but the newest records', async () => {
    expect(await listKeptIds()).toEqual(ids.slice(20));
    expect(storage.requests.filter((request) => request.startsWith('get clusters/'))).toEqual(
      ids.slice(-2).map((id) => `get ${snapshotRecordName(cluster.id, id)}`),
    );
  });

  it('is not written again while nothing changes', async () => {
    const { name } = (await readNewestCheckpoint(cluster))!;
    await pruneForgotten(cluster.store, cluster.ring);
    expect(await readNewestCheckpoint(cluster)).toMatchObject({ name });
  });

  it('costs a prune no second read of a marker, and a forged copy is still replaced', async () => {
    const [name, other] = ids.slice(0, 2).map((id) => markerName(cluster.id, 'forgotten', id)) as [
      string,
      string,
    ];
    await forgeCheckpoint(cluster, name, await storage.get(other));
    storage.requests.length = 0;
    await pruneForgotten(withMemoryCache(cluster.store), cluster.ring);
    expect(storage.requests.filter((request) => request === `get ${other}`)).toHaveLength(1);
    expect((await readNewestCheckpoint(cluster))!.copies.get(name)!.content).toBe(
      (await storage.get(name)).toString('base64'),
    );
  });

  it('changes no result if it is corrupt or lost', async () => {
    const { name } = (await readNewestCheckpoint(cluster))!;
    storage.objects.get(name)!.bytes[50]! ^= 1;
    expect(await listKeptIds()).toEqual(ids.slice(20));
    storage.lose(name);
    expect(await listKeptIds()).toEqual(ids.slice(20));
  });

  it('does not hide that a record was overwritten, or a marker removed', async () => {
    storage.overwrite(snapshotRecordName(cluster.id, ids[20]!), Buffer.alloc(99));
    storage.lose(markerName(cluster.id, 'forgotten', ids[0]!));
    expect(await listKeptIds()).toEqual([ids[0], ...ids.slice(21)]);
  });
});

describe('a forged checkpoint', () => {
  it.each([
    ['summary', forgeLaterTime],
    ['marker', forgeForgetting],
  ])('cannot make a restore choose another snapshot with a wrong %s', async (_, forge) => {
    await forge(ids[30]!);
    const [reader, time] = [withReadMemo(cluster), parseIdTime(ids[30]!)];
    const choices: string[] = [];
    const choose = async () => {
      const { snapshots } = await listSnapshots([reader]);
      choices.push(snapshots.findLast(({ summary }) => new Date(summary.time) <= time)!.summary.id);
      return { cluster: reader, snapshot: choices.at(-1)!, revision: undefined };
    };
    await chooseAndConfirmRestorePoint(reader.store, time, choose, undefined);
    expect(choices).toEqual([ids[29], ids[30]]);
  });

  it('cannot change the latest snapshot', async () => {
    await forgeForgetting(ids.at(-1)!);
    expect(await findSnapshot(withReadMemo(cluster).store, cluster.ring, 'latest')).toMatchObject({
      id: ids.at(-1),
    });
  });

  it('fails a check until a prune has replaced it', async () => {
    const findDamagedEntries = async (): Promise<string[]> => {
      const { problems } = await checkStore(cluster.store, {
        ring: cluster.ring,
        reads: 'none',
        note: false,
      });
      return problems.map(({ object }) => object).filter((name) => name.startsWith('journal/'));
    };
    await forgeLaterTime(ids[30]!);
    expect(await findDamagedEntries()).toEqual([(await readNewestCheckpoint(cluster))!.name]);
    await pruneForgotten(cluster.store, cluster.ring);
    expect(await findDamagedEntries()).toEqual([]);
  });
});
