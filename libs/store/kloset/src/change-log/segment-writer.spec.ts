import { StorageError } from '@etcd-kloset/storage';
import { jest } from '@jest/globals';
import { checkStore } from '../check/check-store.ts';
import { encodeRawRows, sampleRows } from '../check/testing/plain-rows.ts';
import { type Cluster, clusterByName } from '../cluster/cluster-folder.ts';
import { countDeletedNewerBackups } from '../readers/deleted-backups.ts';
import { isIndexId, isRecentSegmentId, isRetractionId } from '../format/change-log-names.ts';
import { changeLogObjectName, isMergedObjectId, newTimestampedId } from '../format/object-names.ts';
import { createCredentialRing, issueWriterCredential } from '../keys/credential.ts';
import { addEpoch, createOwnerRing } from '../keys/master-bundle.ts';
import { pruneForgotten } from '../testing/prune-forgotten.ts';
import { planRepair } from '../repair/plan-repair.ts';
import { repair } from '../repair/repair.ts';
import { withReadMemo } from '../readers/reader-handles.ts';
import {
  type MemoryStorage,
  createMemoryStorage,
  forgeIndexes,
  type NewStore,
  newStore,
} from '../testing/index.ts';
import { listAllChangeLogObjects, listSegmentObjects } from './list-change-log.ts';
import { readSegmentOutlines } from './segment-header-summaries.ts';
import { type SegmentDescription } from './segment-schema.ts';
import { SegmentWriter, type SegmentWriterOptions } from './segment-writer.ts';
import { indexAllPeriods } from './update-header-indexes.ts';
import { decodeWriteTimes, encodeWriteTimes } from './write-times.ts';

const BEGIN_MS = Date.parse('2026-06-01T00:00:00Z');
const HOUR_MS = 3_600_000;
const clock = { now: new Date(BEGIN_MS) };
let storage: MemoryStorage;
let test: NewStore;
let cluster: Cluster;
let warnings: string[];
beforeEach(async () => {
  [clock.now, warnings] = [new Date(BEGIN_MS), []];
  storage = createMemoryStorage({ clock, isVersioned: false });
  test = await newStore(storage);
  cluster = clusterByName(test.store, test.ring, 'prod');
  await storage.put(`clusters/${cluster.id}/chunks/${'a'.repeat(64)}`, Buffer.from('under way'));
});

/** Has only a writer key. It stores one revision every 20 seconds, from revision 2 on, so that three make a batch. */
class Follower {
  readonly writer: SegmentWriter;
  readonly cluster = { ...cluster, ring: createCredentialRing(issueWriterCredential(test.bundle)) };
  #previous: string | undefined;
  #after = 1;

  constructor(options: Partial<SegmentWriterOptions> = {}) {
    this.writer = new SegmentWriter({
      rollsUp: true,
      warn: (sentence) => warnings.push(sentence),
      ...options,
    });
  }

  async putNext(fields: Partial<SegmentDescription> = {}, intervalMs = 20_000): Promise<void> {
    const [after, to] = [this.#after, this.#after + 1];
    const atMs = BEGIN_MS + (after - 1) * intervalMs;
    clock.now = new Date(atMs);
    const link = {
      etcdCluster: 'cdf818194e3a8c32',
      after,
      to,
      previous: this.#previous,
      connectedAt: BEGIN_MS,
    };
    const description = { ...link, times: [], writeTimes: encodeWriteTimes([[to, atMs]]), ...fields };
    this.#previous = await this.writer.put(
      this.cluster,
      { description, rows: encodeRawRows(sampleRows(to, 1)) },
      clock.now,
    );
    this.#after = to;
  }

  async put(count: number): Promise<void> {
    for (let index = 0; index < count; index++) {
      await this.putNext();
      await this.writer.waitForBackgroundUploads();
    }
  }
}

async function putEveryMinute(followers: readonly Follower[], minutes: number): Promise<void> {
  for (let minute = 0; minute < minutes; minute++)
    for (const follower of followers) {
      await follower.putNext({}, 60_000);
      await follower.writer.waitForBackgroundUploads();
    }
}

const readOutlines = (reader = cluster) => readSegmentOutlines(reader, new Date(0));
const readSpans = async (reader = cluster): Promise<string> =>
  (await readOutlines(reader)).map(({ after, to }) => `${after}-${to}`).join(' ');
const withMemo = (reader = cluster): Cluster => withReadMemo(reader);
const listIds = async (isWanted: (id: string) => boolean): Promise<string[]> =>
  (await listAllChangeLogObjects(cluster)).map(({ id }) => id).filter(isWanted);
const nameOfFirstObject = async (): Promise<string> =>
  changeLogObjectName(cluster.id, (await listSegmentObjects(cluster))[0]!.id);

function flipByte(name: string, position: number): void {
  const { bytes } = storage.objects.get(name)!;
  bytes[(bytes.length + position) % bytes.length]! ^= 1;
}

async function pruneAfter(delayMs: number): Promise<void> {
  clock.now = new Date(+clock.now + delayMs);
  await pruneForgotten(test.store, test.ring, { now: () => clock.now });
}

/** Makes the storage pass the uploads of roll-ups and indexes to a function first. */
function beforeBackgroundUploads(intercept: () => Promise<void>): void {
  const put = storage.put.bind(storage);
  jest.spyOn(storage, 'put').mockImplementation(async (name, parts) => {
    if (!name.includes('/0-recent/')) await intercept();
    return put(name, parts);
  });
}

const unavailable = (): StorageError => new StorageError('storage.unreachable', 'The store is unavailable.');

describe('roll-ups', () => {
  it('replace the recent segments of each full minute, and of the last batch at the end', async () => {
    const follower = new Follower();
    await follower.put(8);
    expect(await readSpans()).toBe('1-4 4-7 7-8 8-9');
    await follower.writer.close(follower.cluster);
    const outlines = await readOutlines();
    expect(await readSpans()).toBe('1-4 4-7 7-9');
    expect(outlines.slice(1).map(({ previous }) => previous)).toEqual(
      outlines.slice(0, -1).map(({ id }) => id),
    );
    expect(storage.requests.filter((each) => each.startsWith('delete'))).toEqual([]);
  });

  it('decide which recent segments count as deleted backups when delete markers hide them', async () => {
    await new Follower().put(8);
    const recent = (await listIds(isRecentSegmentId)).map((id) => changeLogObjectName(cluster.id, id));
    const hidden = [recent[0]!, recent.at(-1)!].map((name) => ({ name, size: 1, modified: clock.now }));
    for (const { name } of hidden) await storage.delete(name);
    const removed = (prefix: string) => Promise.resolve(hidden.filter(({ name }) => name.startsWith(prefix)));
    const versioned = { ...storage, versions: { removed } } as unknown as MemoryStorage;
    const reader = { ...cluster, store: { ...cluster.store, storage: versioned } };
    const snapshot = newTimestampedId(new Date(BEGIN_MS - 1));
    expect(await countDeletedNewerBackups(reader, snapshot, undefined, true)).toBe(1);
  });

  it('keep the times, hashes, leases, compaction and activity of their segments', async () => {
    const follower = new Follower();
    const hashes = [{ revision: 2, compactRevision: 1, hash: 7, members: ['m1'] }];
    const activity = (deleted: number) => [
      {
        minute: 1,
        kind: 'secrets',
        written: 1,
        deleted,
        namespaces: [['shop', deleted]] as [string, number][],
      },
    ];
    await follower.putNext({ leases: { a: 15 }, activity: activity(2), before: 5 });
    await follower.putNext({ hashes, compacted: [3, 1], activity: activity(3) });
    await follower.putNext({ leases: { b: 60 }, seenAt: BEGIN_MS + 41_000 });
    await follower.put(1);
    const [rollUp] = await readOutlines();
    expect(rollUp).toMatchObject({
      after: 1,
      to: 4,
      before: 5,
      hashes,
      compacted: [3, 1],
      leases: { a: 15, b: 60 },
      seenAt: BEGIN_MS + 41_000,
      activity: [{ written: 2, deleted: 5, namespaces: [['shop', 5]] }],
    });
    expect(decodeWriteTimes(rollUp!.writeTimes)).toEqual(
      [2, 3, 4].map((revision) => [revision, BEGIN_MS + (revision - 2) * 20_000]),
    );
  });

  it.each<[string, Partial<SegmentDescription>]>([
    ['another timeline', { timeline: 2 }],
    ['another connection', { connectedAt: BEGIN_MS + 1 }],
    ['late revisions', { writeTimes: '' }],
    ['an uncertain clock', { clockError: 5000 }],
    ['another predecessor', { previous: undefined }],
  ])('end before a segment with %s', async (_difference, fields) => {
    const follower = new Follower();
    await follower.put(2);
    await follower.putNext(fields);
    await follower.writer.close(follower.cluster);
    expect(await readSpans()).toBe('1-3 3-4');
  });

  it('end early if the memory budget is used up', async () => {
    await new Follower({ holdMemory: () => true }).put(4);
    expect(await readSpans()).toBe('1-2 2-3 3-4 4-5');
    expect((await listSegmentObjects(cluster)).filter(({ id }) => isRecentSegmentId(id))).toHaveLength(1);
  });

  it('do not delay the next segments while their upload hangs', async () => {
    const upload = Promise.withResolvers<undefined>();
    beforeBackgroundUploads(() => upload.promise);
    const follower = new Follower();
    for (let index = 0; index < 5; index++) await follower.putNext();
    expect(await readSpans()).toBe('1-2 2-3 3-4 4-5 5-6');
    upload.resolve(undefined);
    await follower.writer.waitForBackgroundUploads();
    expect(await readSpans()).toBe('1-4 4-5 5-6');
  });

  it('lose nothing if they cannot be stored, and cause one warning', async () => {
    beforeBackgroundUploads(() => Promise.reject(unavailable()));
    await new Follower().put(7);
    expect(await readSpans()).toBe('1-2 2-3 3-4 4-5 5-6 6-7 7-8');
    expect(warnings).toEqual([expect.stringContaining('No change is lost')]);
  });

  it('never replace a batch with a failed upload, which may have arrived', async () => {
    const follower = new Follower();
    await follower.put(1);
    const put = storage.put.bind(storage);
    jest.spyOn(storage, 'put').mockImplementationOnce(async (name, parts) => {
      await put(name, parts);
      throw unavailable();
    });
    await expect(follower.putNext({ timeline: undefined })).rejects.toThrow('unavailable');
    await follower.writer.close(follower.cluster);
    expect(await readSpans()).toBe('1-2 2-3');
  });

  it.each([
    ['lost', (name: string) => storage.lose(name)],
    ['corrupt in its header', (name: string) => flipByte(name, 40)],
  ])('give way to the recent segments if one is %s', async (_state, damage) => {
    await new Follower().put(8);
    damage(await nameOfFirstObject());
    expect(await readSpans()).toBe('1-2 2-3 3-4 4-7 7-8 8-9');
  });

  it('give way to the recent segments once a check has found corrupt rows', async () => {
    await new Follower().put(4);
    flipByte(await nameOfFirstObject(), -50);
    await checkStore(test.store, { ring: test.ring, report: true });
    expect((await readSpans()).split(' ').sort()).toEqual(['1-2', '1-4', '2-3', '3-4', '4-5']);
  });

  it('replace only the segments of their own follower', async () => {
    await new Follower().put(4);
    await new Follower().put(2);
    expect((await readSpans()).split(' ').sort()).toEqual(['1-2', '1-4', '2-3', '4-5']);
    for (const _round of [1, 2]) await pruneAfter(2 * HOUR_MS);
    expect((await readSpans()).split(' ').sort()).toEqual(['1-2', '1-4', '2-3', '4-5']);
  });
});

describe('a prune', () => {
  it('deletes the recent segments an hour after their roll-up, and merges those that have none', async () => {
    await new Follower().put(8);
    await pruneAfter(HOUR_MS / 2);
    expect(await listIds(isRecentSegmentId)).toHaveLength(8);
    await pruneAfter(HOUR_MS / 2);
    expect(await listIds(isRecentSegmentId)).toHaveLength(2);
    await pruneAfter(HOUR_MS);
    expect((await listIds(() => true)).map(isMergedObjectId)).toEqual([true]);
    expect(await readSpans()).toBe('1-4 4-7 7-8 8-9');
  });

  it('keeps the content of the recent segments if the rows of their roll-up are corrupt', async () => {
    await new Follower().put(4);
    flipByte(await nameOfFirstObject(), -50);
    for (const _round of [1, 2]) await pruneAfter(HOUR_MS);
    expect((await readSpans()).split(' ')).toEqual(expect.arrayContaining(['1-2', '2-3', '3-4']));
  });

  it('keeps the roll-ups as single objects, and does not read all of them again, while the recent segments are locked', async () => {
    const follower = new Follower();
    await follower.put(12);
    await follower.writer.close(follower.cluster);
    const remove = storage.delete.bind(storage);
    jest
      .spyOn(storage, 'delete')
      .mockImplementation((name) =>
        name.includes('/0-recent/')
          ? Promise.reject(new StorageError('storage.locked', `${name} is locked.`))
          : remove(name),
      );
    await pruneAfter(HOUR_MS);
    storage.requests.length = 0;
    await pruneAfter(HOUR_MS);
    const last = (await listIds((id) => /^2.*[0-9a-f]{8}$/.test(id))).at(-1)!;
    expect(storage.requests.filter((each) => each.endsWith(last))).toEqual([]);
    expect(await readSpans()).toBe('1-4 4-7 7-10 10-13');
  });
});

describe('header indexes', () => {
  /** The follower writes the index of the first quarter of an hour. */
  const writeIndexedLog = (): Promise<void> => new Follower().put(52);
  const forge = (): Promise<void> =>
    forgeIndexes(cluster, (header) => [header.after === 1 ? { ...header, to: 99 } : header]);

  it('give the same headers as the objects, with fewer requests', async () => {
    await writeIndexedLog();
    const expected = await readOutlines();
    storage.requests.length = 0;
    const indexed = await readOutlines(withMemo());
    expect(
      indexed.map(({ readActivity, ...outline }) => ({ activity: readActivity?.(), ...outline })),
    ).toEqual(expected);
    expect(storage.requests.filter((each) => each.startsWith('get')).length).toBeLessThan(6);
  });

  it('leave a reader at most three indexes and four segments of the current day', async () => {
    await putEveryMinute([new Follower({ rollsUp: false })], 14 * 60 + 59);
    const expected = await readSpans();
    storage.requests.length = 0;
    expect(await readSpans(withMemo())).toBe(expected);
    const reads = storage.requests.filter((each) => each.startsWith('get'));
    // Among 900 random ids, one can look like a retraction, which is never taken from an index.
    const olderIds = (await listIds((id) => !isIndexId(id))).slice(0, -4);
    expect(reads).toHaveLength(7 + olderIds.filter(isRetractionId).length);
    // These are the only names that release 0.3 accepts.
    for (const name of storage.objects.keys())
      if (name.includes('/0-index/')) expect(name).toMatch(/z-(15|60|360|1440)-[0-9a-f]{8}$/);
  });

  it.each([false, true])(
    'are written without a read within an hour, and pass a check (roll-ups: %s)',
    async (rollsUp) => {
      const follower = new Follower({ rollsUp });
      await putEveryMinute([follower], 63);
      storage.requests.length = 0;
      await putEveryMinute([follower], 20);
      expect(storage.requests.filter((each) => !each.startsWith('put'))).toEqual([]);
      expect(storage.requests.filter((each) => each.includes('/0-index/'))).toHaveLength(4);
      const { problems } = await checkStore(test.store, { ring: test.ring });
      expect(problems.filter(({ object }) => object.startsWith('followed/'))).toEqual([]);
    },
  );

  it('have the segments of all followers', async () => {
    await putEveryMinute([new Follower({ rollsUp: false }), new Follower({ rollsUp: false })], 106);
    storage.requests.length = 0;
    await readSpans(withMemo());
    expect(storage.requests.filter((each) => each.startsWith('get'))).toHaveLength(5);
  });

  it('neither add a deleted segment nor hide one that arrived later', async () => {
    await new Follower({ rollsUp: false }).put(50);
    expect(await listIds(isIndexId)).toHaveLength(1);
    storage.lose(await nameOfFirstObject());
    await new Follower().put(4);
    expect(await readSpans(withMemo())).toBe(await readSpans());
  });

  it('are not used by the handles of backups and maintenance commands', async () => {
    await writeIndexedLog();
    const expected = await readSpans();
    await forge();
    expect(await readSpans(withMemo())).toContain('1-99');
    expect(await readSpans()).toBe(expected);
  });

  it.each([
    ['forged', forge],
    ['incomplete', () => forgeIndexes(cluster, (header) => (header.after === 1 ? [] : [header]))],
    ['corrupt', async () => flipByte(changeLogObjectName(cluster.id, (await listIds(isIndexId))[0]!), 60)],
  ])('are reported by a check and deleted by a repair if they are %s', async (_state, damage) => {
    await writeIndexedLog();
    const findProblems = async () =>
      (await checkStore(test.store, { ring: test.ring, report: true })).problems
        .map(({ object }) => object)
        .filter((name) => name.startsWith('followed/'));
    expect(await findProblems()).toEqual([]);
    await damage();
    expect(await findProblems()).toEqual([expect.stringContaining('/0-index/')]);
    expect(await readSpans(withMemo())).toBe(await readSpans());
    await repair(await planRepair(test.store, test.ring, { readAll: true }), {});
    expect(await listIds(isIndexId)).toEqual([]);
  });

  it('are rebuilt from the objects by a prune', async () => {
    await writeIndexedLog();
    await forge();
    await new Follower().put(1);
    clock.now = new Date(BEGIN_MS + 25 * HOUR_MS);
    await indexAllPeriods(cluster, +clock.now);
    expect(await listIds(isIndexId)).toHaveLength(2);
    expect(await readSpans(withMemo())).toBe(await readSpans());
  });

  it('are ignored if they arrive with a rotated key', async () => {
    await writeIndexedLog();
    const rotated = { ...cluster, ring: createOwnerRing(addEpoch(test.bundle, clock.now)) };
    clock.now = new Date(+clock.now + 2 * HOUR_MS);
    await forge();
    expect(await readSpans(withMemo(rotated))).toBe(await readSpans());
  });

  it('are deleted an hour after a longer one, and with the last segment of their period', async () => {
    await writeIndexedLog();
    for (const _round of [1, 2, 3]) await pruneAfter(HOUR_MS + 60_000);
    expect(await listIds(isIndexId)).toEqual([expect.stringMatching(/z-60-/)]);
    await pruneAfter(8 * 24 * HOUR_MS);
    expect(await listIds(() => true)).toEqual([]);
  });
});
