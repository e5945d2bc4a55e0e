import {
  type Cluster,
  changeLogObjectName,
  clusterByName,
  encodeWriteTimes,
  listHeaderIndexes,
  listSegmentObjects,
  readSegmentOutlines,
  SegmentWriter,
} from '@etcd-kloset/kloset';
import { createMemoryStorage, newStore } from '@etcd-kloset/kloset/testing';
import { encodeRow } from '@etcd-kloset/snapshot-io/testing';
import { type ChangeLogCopy, copyChangeLog } from './copy-change-log.ts';
import { reencryptChangeLog } from './reencrypt-change-log.ts';

const BEGIN_MS = Date.parse('2026-06-01T00:00:00Z');
const SNAPSHOTS = ['20260601t000000000z-0000000a'];
const clock = { now: new Date(BEGIN_MS) };

async function createCluster(): Promise<Cluster> {
  const { store, ring } = await newStore(createMemoryStorage({ clock, isVersioned: false }));
  return clusterByName(store, ring, 'prod');
}

async function readSpans(cluster: Cluster): Promise<string[]> {
  return (await readSegmentOutlines(cluster, new Date(0))).map(({ after, to }) => `${after}-${to}`);
}

const copyUnchanged = (source: Cluster, target: Cluster): Promise<ChangeLogCopy> =>
  copyChangeLog(source.store, target.store, { cluster: source.id, snapshots: SNAPSHOTS });
const copyReencrypted = (source: Cluster, target: Cluster): Promise<ChangeLogCopy> =>
  reencryptChangeLog(source, target, SNAPSHOTS);

/** Stores a revision every 20 seconds, from 2 to 54. */
async function writeChangeLog(source: Cluster): Promise<SegmentWriter> {
  const writer = new SegmentWriter({ rollsUp: true });
  let previous: string | undefined;
  for (let to = 2; to <= 54; to++) {
    clock.now = new Date(BEGIN_MS + (to - 1) * 20_000);
    const bytes = Buffer.concat(encodeRow({ main: to, key: '/key', value: 'value' }));
    const link = { etcdCluster: 'cdf818194e3a8c32', after: to - 1, to, previous, connectedAt: BEGIN_MS };
    const description = { ...link, times: [], writeTimes: encodeWriteTimes([[to, +clock.now]]) };
    previous = await writer.put(
      source,
      {
        description,
        rows: { bytes, lengths: Uint32Array.of(bytes.length), tombstones: Uint8Array.of(0) },
      },
      clock.now,
    );
    await writer.waitForBackgroundUploads();
  }
  return writer;
}

describe.each([
  ['the same keys', copyUnchanged, true],
  ['other keys', copyReencrypted, false],
])('a copy with %s of a change log with a short interval', (_keys, copy, hasSameKeys) => {
  let source: Cluster;
  let target: Cluster;
  let writer: SegmentWriter;

  beforeEach(async () => {
    clock.now = new Date(BEGIN_MS);
    source = await createCluster();
    const other = await createCluster();
    target = hasSameKeys ? { ...source, store: { ...source.store, storage: other.store.storage } } : other;
    writer = await writeChangeLog(source);
  });

  it('has the newest segments and an index, and later their roll-up', async () => {
    expect(await copy(source, target)).not.toHaveProperty('isIncomplete');
    expect((await readSpans(target)).slice(-3)).toEqual(['49-52', '52-53', '53-54']);
    expect(await listHeaderIndexes(target, 0)).toHaveLength(1);
    await writer.close(source);
    await copy(source, target);
    expect(await readSpans(target)).toEqual(await readSpans(source));
    expect((await readSpans(target)).at(-1)).toBe('52-54');
  });

  it.each([
    ['header', 100],
    ['rows', -50],
  ])(
    'has the recent segments instead of a roll-up with corrupt %s, and reports the corruption',
    async (_part, offset) => {
      const { storage } = source.store;
      const name = changeLogObjectName(source.id, (await listSegmentObjects(source))[1]!.id);
      const bytes = Buffer.from(await storage.get(name));
      bytes.subarray(offset)[0]! ^= 1;
      await storage.delete(name);
      await storage.put(name, bytes);
      expect(await copy(source, target)).toMatchObject({ isIncomplete: true });
      expect((await readSpans(target)).slice(0, 5)).toEqual(['1-4', '4-5', '5-6', '6-7', '7-10']);
      expect(await copy(source, target)).toMatchObject({ objects: 0, isIncomplete: true });
    },
  );
});
