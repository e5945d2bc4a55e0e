import {
  type Cluster,
  clusterByName,
  encodeWriteTimes,
  listHeaderIndexes,
  readSegmentOutlines,
  SegmentWriter,
} from '@etcd-kloset/kloset';
import { createCountingStorage, newStore } from '@etcd-kloset/kloset/testing';
import { encodeRow } from '@etcd-kloset/snapshot-io/testing';
import { copyChangeLog } from './copy-change-log.ts';
import { reencryptChangeLog } from './reencrypt-change-log.ts';

const BEGIN_MS = Date.parse('2026-06-01T00:00:00Z');
const SNAPSHOTS = ['20260601t000000000z-0000000a'];
const clock = { now: new Date(BEGIN_MS) };

async function createCluster(): Promise<Cluster> {
  const { store, ring } = await newStore(createCountingStorage(clock));
  return clusterByName(store, ring, 'prod');
}

async function readSpans(cluster: Cluster): Promise<string[]> {
  return (await readSegmentOutlines(cluster, new Date(0))).map(({ after, to }) => `${after}-${to}`);
}

const copyUnchanged = (source: Cluster, target: Cluster): Promise<unknown> =>
  copyChangeLog(source.store, target.store, { cluster: source.id, snapshots: SNAPSHOTS });
const copyReencrypted = (source: Cluster, target: Cluster): Promise<unknown> =>
  reencryptChangeLog(source, target, SNAPSHOTS);

describe('a copy of a change log with a short interval', () => {
  it.each([
    ['with the same keys', copyUnchanged, true],
    ['with other keys', copyReencrypted, false],
  ])(
    'has the newest segments and an index, and later their roll-up (%s)',
    async (_keys, copy, hasSameKeys) => {
      const [source, other] = [await createCluster(), await createCluster()];
      const target = hasSameKeys
        ? { ...source, store: { ...source.store, storage: other.store.storage } }
        : other;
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
        await writer.settle();
      }
      await copy(source, target);
      expect((await readSpans(target)).slice(-3)).toEqual(['49-52', '52-53', '53-54']);
      expect(await listHeaderIndexes(target, 0)).toHaveLength(1);
      await writer.close(source);
      await copy(source, target);
      expect(await readSpans(target)).toEqual(await readSpans(source));
      expect((await readSpans(target)).at(-1)).toBe('52-54');
    },
  );
});
