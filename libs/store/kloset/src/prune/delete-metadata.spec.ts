import * as z from 'zod';
import { StorageError } from '@etcd-kloset/storage';
import { readSegmentOutlines } from '../change-log/segment-header-summaries.ts';
import { ensureClusterConfigObject } from '../cluster/cluster-config.ts';
import { clusterByName, listClusterObjects } from '../cluster/cluster-folder.ts';
import { putDamageNote, readDamagedDigests } from '../damage/damage-notes.ts';
import { recordNoReplacement } from '../damage/replaced-object-markers.ts';
import { clusterPrefix, newTimestampedId } from '../format/object-names.ts';
import { readNewestCheckpoint } from '../journal/checkpoint-entry.ts';
import { appendJournalEntry } from '../journal/journal.ts';
import { createCredentialRing, issueWriterCredential } from '../keys/credential.ts';
import { putMarkerUnlessValidExists, putReport } from '../markers/markers.ts';
import { discardObjects } from '../pending-deletion/discarded-objects.ts';
import { pruneForgotten } from '../testing/prune-forgotten.ts';
import { atHour, StoreToPrune, TICK } from './testing/store-to-prune.ts';

let store: StoreToPrune;
beforeEach(async () => {
  store = await StoreToPrune.create();
});

const denied = new StorageError('storage.denied', 'Access is denied.');
const append = (name: string): Promise<string> =>
  appendJournalEntry(store.cluster, { name, schema: z.object({}) }, {});
const SUFFIX = '0'.repeat(16);

it('a prune covers only the selected clusters, and needs the maintenance key', async () => {
  const { store: opened, ring, id } = store.cluster;
  const other = clusterByName(opened, ring, 'other');
  await ensureClusterConfigObject(other, 'other', [], store.clock.now);
  const list = async (options: Parameters<typeof pruneForgotten>[2]): Promise<string[]> =>
    (await pruneForgotten(opened, ring, options)).clusters.map(({ cluster }) => cluster);
  expect([
    await list({ cluster: 'other' }),
    await list({ clusterIds: new Set([id]) }),
    (await list({})).length,
  ]).toEqual([[other.id], [id], 2]);
  await expect(
    pruneForgotten(opened, createCredentialRing(issueWriterCredential(store.bundle))),
  ).rejects.toMatchObject({ code: 'key.needs-keeper' });
});

it.each(['forgotten', 'pinned', 'incomplete'] as const)(
  'a marker of the kind %s is deleted only when its snapshot is gone',
  async (kind) => {
    const [id, goneId] = [await store.backUp(), newTimestampedId(atHour(-1))];
    for (const each of [id, goneId])
      await putMarkerUnlessValidExists(store.cluster, kind, each, {}, store.clock.now);
    await store.prune({ snapshots: new Map([[id, ['newest']]]) });
    expect([store.has(`${kind}/${id}`), store.has(goneId)]).toEqual([true, false]);
  },
);

it('a note and a replacement marker stay while their object exists or is needed', async () => {
  await store.backUp(1);
  await store.follow();
  const inSegment = (await readSegmentOutlines(store.cluster, new Date(1)))[0]!.digest;
  const [needed, present, gone] = [
    (await store.putChunk(1)).digest,
    (await store.putChunk(2)).digest,
    'f'.repeat(64),
  ];
  await putDamageNote(
    store.cluster,
    { type: 'damaged', objects: [needed, present, inSegment, gone] },
    store.clock.now,
  );
  await recordNoReplacement(store.cluster, gone, store.clock.now);
  await recordNoReplacement(store.cluster, present, store.clock.now);
  const listNoted = async (): Promise<string[]> => [
    ...(await readDamagedDigests(
      store.cluster,
      (await listClusterObjects(store.cluster)).notes,
      () => undefined,
    )),
  ];
  await store.at(1).prune({}, { dryRun: true });
  store.intercept = (request) => (request.startsWith('list followed/') ? denied : undefined);
  await store.prune();
  expect(await listNoted()).toHaveLength(4);
  store.intercept = () => undefined;
  await store.prune();
  expect((await listNoted()).sort()).toEqual([needed, present, inSegment].sort());
  expect(store.list('/replaced/')).toEqual([expect.stringContaining(present)]);
});

describe('what a lock has forced other commands to leave behind', () => {
  beforeEach(async () => {
    store = await StoreToPrune.create({ lockDays: 1 });
  });

  async function putUnlocked(...names: string[]): Promise<void> {
    for (const name of names) await Promise.resolve(store.storage.overwrite(name, Buffer.from('corrupt')));
  }

  it('includes the probes of the store once they are an hour old, except for a dry run or the key of one cluster', async () => {
    const probes = ['clusters/space-probe', `clusters/write-probe-${SUFFIX}`, `same-place-${SUFFIX}`];
    await putUnlocked(...probes, 'unknown');
    const listRemaining = (): string[] => [...probes, 'unknown'].filter((name) => store.has(name));
    await store.at(1 - TICK).prune();
    await store.at(1).prune({}, { dryRun: true });
    await pruneForgotten(store.cluster.store, {
      ...store.cluster.ring,
      clusterOnly: { id: store.cluster.id, name: 'prod' },
    });
    expect(listRemaining()).toHaveLength(4);
    await store.prune();
    expect(listRemaining()).toEqual(['unknown']);
  });

  it("includes a cluster's own probe, which waits for its lock", async () => {
    await store.storage.put(`${clusterPrefix(store.cluster.id)}write-probe-${SUFFIX}`, Buffer.of(0));
    expect((await store.prune()).waiting).toEqual([
      { why: 'locked', objects: 1, bytes: 0, from: atHour(72) },
    ]);
    expect(
      store.storage.requests.filter(
        (request) => request.startsWith('delete ') && request.includes('write-probe'),
      ),
    ).toEqual([]);
    await store.at(72).prune();
    expect(store.has('write-probe')).toBe(false);
  });

  it('includes discarded key files and corrupt metadata, but no data and nothing that is intact again', async () => {
    const inFolder = (folder: string, hour = 0): string =>
      `${clusterPrefix(store.cluster.id)}${folder}/${newTimestampedId(atHour(hour))}`;
    const deleted = [
      `keys/old-${SUFFIX}.age`,
      ...['roots', 'reports', 'doomed'].map((folder) => inFolder(folder)),
    ];
    await putUnlocked(...deleted);
    await store.backUp(1);
    await putReport(store.cluster, { type: 'check' }, atHour(1));
    await putDamageNote(
      store.cluster,
      { type: 'damaged', objects: [(await store.putChunk(1)).digest] },
      atHour(1),
    );
    const [noteName] = store.list('/notes/');
    store.corrupt(noteName!);
    const kept = [...store.list('/chunks/'), ...store.list('/reports/20260601t01')];
    await discardObjects(store.cluster, [...deleted, noteName!, ...kept, inFolder('roots', 5)]);
    await store.at(100).prune({}, { dryRun: true });
    expect(deleted.filter((name) => store.has(name))).toEqual(deleted);
    await store.prune();
    expect([...deleted, noteName!, ...kept].filter((name) => store.has(name))).toEqual(kept);
  });
});

describe('a journal entry', () => {
  it("expires only by both the store's clock and the host's", async () => {
    const ids = [await append('failure'), await append('failure')];
    await store.at(99).prune({}, { now: () => atHour(1) });
    await store.at(1).prune({}, { now: () => atHour(99) });
    expect(store.has(ids[0]!)).toBe(true);
    await store.at(99).prune();
    expect(ids.map((id) => store.has(id))).toEqual([false, true]);
  });

  it('is not tried after three refusals in a row for its type', async () => {
    const ids: string[] = [];
    for (const type of [...Array.from({ length: 8 }, () => 'failure'), 'request', 'request'])
      ids.push(await append(type));
    const refusedIds = [0, 1, 3, 4, 5].map((index) => ids[index]!);
    store.intercept = (request) =>
      request.startsWith('delete') && refusedIds.some((id) => request.endsWith(id)) ? denied : undefined;
    await store.at(99).prune();
    expect(ids.flatMap((id, index) => (store.has(id) ? [] : index))).toEqual([2, 8]);
  });
});

it('a store that rejects the evidence of its backups is pruned with a warning', async () => {
  const id = await store.backUp();
  await store.at(30).backUp();
  await store.forget(id);
  store.intercept = (request) => (request.includes('-evidence-') ? denied : undefined);
  expect(await store.at(99).prune()).toMatchObject({
    removed: [id],
    warnings: ['the audit report will lack the deleted snapshots: Access is denied.'],
  });
  await store.forget(await store.at(100).backUp());
  const outage = new StorageError('storage.unreachable', 'No answer.', { retryable: true });
  store.intercept = (request) => (request.includes('-evidence-') ? outage : undefined);
  await expect(store.prune()).rejects.toBe(outage);
});

describe('a checkpoint', () => {
  let minute = 0;
  async function backUp(count: number): Promise<string[]> {
    const ids: string[] = [];
    while (ids.length < count) ids.push(await store.at(++minute / 60).backUp());
    return ids;
  }
  const countCheckpoints = async (): Promise<number> => (
    await store.prune(),
    store.list('-checkpoint-').length
  );
  const listCopies = async (text: string): Promise<string[]> =>
    [...(await readNewestCheckpoint(store.cluster))!.copies.keys()]
      .filter((name) => name.includes(text))
      .sort();

  it('is written for twenty records, and again when it lacks twenty objects or one has changed', async () => {
    await backUp(19);
    await append('failure');
    expect(await countCheckpoints()).toBe(0);
    await backUp(1);
    expect([
      (await store.prune({}, { dryRun: true }), store.has('-checkpoint-')),
      await countCheckpoints(),
    ]).toEqual([false, 1]);
    for (let count = 0; count < 19; count++) await append('request');
    expect(await countCheckpoints()).toBe(1);
    await append('request');
    expect(await countCheckpoints()).toBe(2);
    const [name, lostName] = store.list('/snapshots/');
    store.storage.lose(lostName!);
    store.at(9).storage.overwrite(name!, store.storage.objects.get(name!)!.bytes);
    expect([await countCheckpoints(), await listCopies('-checkpoint-')]).toEqual([3, []]);
  });

  it('has the newest 32 entries of each type, and no record that is forgotten or corrupt', async () => {
    const [deleted, forgotten, ...ids] = await backUp(22);
    await store.forget(deleted!, forgotten!);
    const entryIds: string[] = [];
    for (const type of ['failure', ...Array.from({ length: 33 }, () => 'request')])
      entryIds.push(await append(type));
    await putReport(store.cluster, { type: 'check' }, store.clock.now);
    store.corrupt('/reports/');
    await store.prune({ snapshots: new Map([[forgotten!, ['held']]]) });
    expect(await listCopies('clusters/')).toEqual(
      [`forgotten/${forgotten!}`, ...ids.map((id) => `snapshots/${id}`)].map(
        (name) => clusterPrefix(store.cluster.id) + name,
      ),
    );
    expect([await listCopies('-request-'), (await listCopies('-failure-')).length]).toEqual([
      store.list('-request-').slice(1),
      1,
    ]);
  });

  it('is not needed for the prune to succeed', async () => {
    await backUp(20);
    store.intercept = (request) => (request.includes('-checkpoint-') ? denied : undefined);
    expect(await store.prune()).toMatchObject({
      stopped: undefined,
      warnings: [expect.stringContaining('no checkpoint was written')],
    });
  });
});
