import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { importFile } from '@etcd-kloset/backup';
import { deriveSnapshotAtRevision, openSnapshot } from '@etcd-kloset/restore';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import {
  type Buckets,
  buildEtcdFile,
  makeTestStore,
  OTHER_BUCKETS,
  type TestStore,
  type Write,
} from '@etcd-kloset/snapshot-io/testing';
import { type MemberData, readKnownMembers, readMemberData } from './read-member-data-dir.ts';

let test: TestStore;
let dataDir: string;
beforeEach(async () => {
  test = await makeTestStore();
  dataDir = path.join(test.folder, 'etcd');
  await mkdir(path.join(dataDir, 'member/snap'), { recursive: true });
  await mkdir(path.join(dataDir, 'member/wal'));
  await writeFile(path.join(dataDir, 'member/wal/0.wal'), '');
});
afterEach(() => test.remove());

async function holding(writes: readonly Write[], others: Buckets = OTHER_BUCKETS): Promise<MemberData> {
  await writeFile(path.join(dataDir, 'member/snap/db'), buildEtcdFile(writes, undefined, others));
  const data = await readMemberData(dataDir, undefined);
  if (typeof data === 'string') throw new Error(data);
  return data;
}

describe('readMemberData', () => {
  it('lists the members of the cluster, including unnamed ones and excluding removed ones', async () => {
    const rows = (members: Readonly<Record<string, object | string>>): Buckets[string] =>
      Object.entries(members).map(([id, each]) => [
        Buffer.from(id),
        Buffer.from(typeof each === 'string' ? each : JSON.stringify(each)),
      ]);
    const data = await holding([], {
      ...OTHER_BUCKETS,
      members: rows({
        a1: {
          id: 0xa1,
          peerURLs: ['https://10.0.0.1:2380'],
          name: 'a',
          clientURLs: ['https://10.0.0.1:2379'],
        },
        b2: { id: 0xb2, peerURLs: ['https://10.0.0.2:2380'], isLearner: true, name: 'b' },
        c3: { id: 0xc3, peerURLs: ['https://10.0.0.3:2380'] },
        d4: { id: 0xd4, peerURLs: ['https://10.0.0.4:2380'], name: 'd' },
      }),
      members_removed: rows({ d4: 'removed' }),
    });
    expect(data.members).toEqual([
      { id: 'a1', name: 'a', learner: false, peerUrls: ['https://10.0.0.1:2380'] },
      { id: 'b2', name: 'b', learner: true, peerUrls: ['https://10.0.0.2:2380'] },
      { id: 'c3', name: '', learner: false, peerUrls: ['https://10.0.0.3:2380'] },
    ]);
    expect(await readKnownMembers(dataDir)).toEqual(data.members);
    expect(await readKnownMembers(path.join(dataDir, 'none'))).toMatch('cannot be read');
  });

  it('compares the keys with a snapshot, also across a revision bump and at an earlier revision', async () => {
    const until = (last: number): Write[] =>
      Array.from({ length: last }, (_, i) => ({ main: i + 1, key: `/k/${i}`, value: 'x' }));
    const snapshot = await saved([...until(30), { main: 31, key: '/k/0', value: undefined }]);
    expect(await (await holding(until(30))).compareKeysWithSnapshot(snapshot)).toEqual({
      onlyHere: 1,
      onlyThere: 0,
      changed: 0,
    });

    // This member was restored from a snapshot at revision 10, bumped, and then written to.
    const restored = await holding([
      ...until(10),
      { main: 1_000_000_010, key: '', value: '' },
      { main: 1_000_000_011, key: '/k/1', value: 'y' },
      { main: 1_000_000_012, key: '/new', value: 'y' },
    ]);
    expect(await restored.compareKeysWithSnapshot(snapshot)).toEqual({
      onlyHere: 2,
      onlyThere: 20,
      changed: 1,
    });
    expect(await restored.compareKeysWithSnapshot(await deriveSnapshotAtRevision(snapshot, 12))).toEqual({
      onlyHere: 1,
      onlyThere: 2,
      changed: 1,
    });

    // Without a bump, etcd reuses the same revisions.
    const again = await holding([...until(29), { main: 30, key: '/k/29', value: 'y' }]);
    expect(await again.compareKeysWithSnapshot(snapshot)).toEqual({ onlyHere: 1, onlyThere: 0, changed: 1 });
  });
});

async function saved(writes: readonly Write[]): Promise<OpenedSnapshot> {
  const file = path.join(test.folder, 'saved.db');
  // Nothing is compacted, so every revision is available.
  await writeFile(file, buildEtcdFile(writes, undefined, { ...OTHER_BUCKETS, meta: [] }));
  const { store } = test.cluster;
  const { id } = await importFile({ store, ring: test.ring, cluster: 'prod', file, skipHashCheck: true });
  return openSnapshot(store, test.ring, id);
}
