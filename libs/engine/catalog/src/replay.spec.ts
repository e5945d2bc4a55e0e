import { chmod, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { type Segment, putSegment, putRetraction, readTimelines } from '@etcd-kloset/kloset';
import { joinSegmentsNow } from '@etcd-kloset/kloset/testing';
import { crc32c } from '@etcd-kloset/mvcc';
import { importFile } from '@etcd-kloset/backup';
import { narrowToPrefix, type KeyView, viewFile, viewSnapshot } from '@etcd-kloset/inspect';
import {
  buildEtcdFile,
  makeTestStore,
  encodeRow,
  ScratchFolder,
  type TestStore,
  type Write,
} from '@etcd-kloset/snapshot-io/testing';
import {
  deriveSnapshotAtRevision,
  listSnapshotChunks,
  openSnapshot,
  planThaw,
  restoreToFile,
} from '@etcd-kloset/restore';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { replayChangeLog } from '@etcd-kloset/change-log';
import { listRestoreRanges } from './restore-ranges.ts';

const ETCD = 'cdf818194e3a8c32';
const writes = Array.from({ length: 60 }, (_, i): Write => ({
  main: 10 + i,
  key: `/k/${i % 7}`,
  value: `${i}`,
}));

describe('replaying a change log without timeline numbers', () => {
  let scratch: ScratchFolder;
  let test: TestStore;
  let snapshot: OpenedSnapshot;

  beforeEach(async () => {
    scratch = new ScratchFolder();
    test = await makeTestStore();
    const file = scratch.writeNamedFile('30.db', buildEtcdFile(writes.filter(({ main }) => main <= 30)));
    const { store, ring } = test.cluster;
    const { id } = await importFile({ store, ring, cluster: 'prod', file, skipHashCheck: true });
    const opened = await openSnapshot(store, ring, id);
    const etcd = { ...opened.summary.etcd, clusterId: ETCD };
    snapshot = { ...opened, summary: { ...opened.summary, etcd } };
  });
  afterEach(async () => {
    await test.remove();
    scratch.remove();
  });

  /** @param all every write of the cluster */
  function put(
    after: number,
    to: number,
    more: Partial<Segment> = {},
    now = new Date(),
    all = writes,
  ): Promise<string> {
    const rows = all.filter(({ main }) => main > after && main <= to).map(encodeRow);
    const raw = {
      bytes: Buffer.concat(rows.flat()),
      lengths: Uint32Array.from(rows, ([key, value]) => key.length + value.length),
      tombstones: new Uint8Array(rows.length),
    };
    return putSegment(test.cluster, { etcdCluster: ETCD, after, to, times: [], ...more }, raw, now);
  }

  const missingAt = (revision: number): Promise<unknown> =>
    deriveSnapshotAtRevision(snapshot, revision).then(
      () => undefined,
      (error: unknown) => /(?<=: )revisions? [^:]* missing$/.exec((error as Error).message)?.[0] ?? error,
    );

  it('stops at a gap until a segment closes it', async () => {
    await put(30, 40);
    await put(45, 60);
    expect(await Promise.all([38, 41, 44, 50].map(missingAt))).toEqual([
      undefined,
      'revision 41 is missing',
      'revisions 41 to 44 are missing',
      'revisions 41 to 45 are missing',
    ]);
    await put(39, 46);
    expect(await missingAt(60)).toBeUndefined();
  });

  it('stops at a retracted revision range', async () => {
    await put(30, 40);
    await put(40, 50);
    await put(50, 60);
    await putRetraction(test.cluster, { etcdCluster: 'of another one' }, [35, 51]);
    await putRetraction(test.cluster, { etcdCluster: ETCD }, [20, 31]);
    expect(await missingAt(60)).toBeUndefined();
    await putRetraction(test.cluster, { etcdCluster: ETCD }, [42, 51]);
    expect(await Promise.all([42, 43, 60].map(missingAt))).toEqual([
      undefined,
      'revision 43 is missing',
      'revisions 43 to 50 are missing',
    ]);
    await expect(viewSnapshot(snapshot, { revision: 43 })).rejects.toMatchObject({
      code: 'moment.ahead',
      advice: expect.stringContaining('The object followed/') as string,
    });
    expect((await readTimelines(test.cluster, [snapshot.summary])).flatMap(listRestoreRanges)).toMatchObject([
      { to: 42 },
    ]);
  });

  it('ignores a retraction from after a rollback', async () => {
    const [now, later] = [Math.floor(Date.now() / 1000), new Date(Date.now() + 3_600_000)];
    await put(30, 60, { times: [[60, now]] });
    await put(35, 50, { times: [[50, now + 3600]] }, later);
    await put(40, 40, { missed: [40, 50] }, new Date(+later + 1000));
    expect(await missingAt(60)).toBeUndefined();
  });

  it('leaves compacted rows out of a restore, but not out of an inspection', async () => {
    await put(30, 50, { compacted: [48, 45] });
    const key = Buffer.from('/k/0');
    const revisionsIn = async (view: KeyView): Promise<number[]> =>
      (await view.listKeyVersions(key)).map(({ modRevision }) => modRevision).sort();
    const inFile = async (moment: OpenedSnapshot): Promise<number[]> => {
      const { file } = await restoreToFile(moment, path.join(scratch.folder, 'compacted.db'));
      const view = await viewFile(file);
      const found = await revisionsIn(view);
      await view.close();
      await rm(file);
      return found;
    };
    const all = [10, 17, 24, 31, 38, 45];
    expect(await inFile(await deriveSnapshotAtRevision(snapshot, 48))).toEqual(all);
    expect(await inFile(await deriveSnapshotAtRevision(snapshot, 49))).toEqual([45]);
    expect(await inFile(await narrowToPrefix(await deriveSnapshotAtRevision(snapshot, 49), key))).toEqual([
      45,
    ]);
    expect(await revisionsIn(await viewSnapshot(snapshot, { revision: 49 }))).toEqual(all);
  });

  it('ignores segments that are corrupt, from another cluster, or older than the snapshot', async () => {
    const id = await put(30, 40);
    await put(30, 40, { etcdCluster: 'of another one' });
    await put(30, 40, {}, new Date(Date.now() - 3_600_000));
    expect(await missingAt(35)).toBeUndefined();
    const folder = path.join(test.folder, 'followed', test.cluster.id);
    expect(await readdir(folder)).toHaveLength(3);
    const file = path.join(folder, id);
    const bytes = await readFile(file);
    bytes[bytes.length - 100]! ^= 1;
    await chmod(file, 0o600);
    await writeFile(file, bytes);
    expect(await missingAt(35)).toBe('revisions 31 to 35 are missing');
    await put(30, 40);
    expect(await missingAt(35)).toBeUndefined();
  });

  it('reads merged segments, and falls back to a single one if they are corrupt', async () => {
    await put(30, 40);
    await put(40, 50);
    await put(50, 69);
    await joinSegmentsNow(test.cluster);
    expect((await viewSnapshot(snapshot, { revision: 60 })).revision).toBe(60);
    const folder = path.join(test.folder, 'followed', test.cluster.id);
    const [joined, ...others] = await readdir(folder);
    expect(others).toEqual([]);
    const bytes = await readFile(path.join(folder, joined!));
    bytes[bytes.length - 100]! ^= 1;
    await chmod(path.join(folder, joined!), 0o600);
    await writeFile(path.join(folder, joined!), bytes);
    expect([await missingAt(50), await missingAt(60)]).toEqual([undefined, 'revisions 51 to 60 are missing']);
    await put(45, 69);
    expect(await missingAt(60)).toBeUndefined();
    const moment = await deriveSnapshotAtRevision(snapshot, 60);
    const { revision } = await restoreToFile(moment, path.join(scratch.folder, 'restored.db'));
    expect(revision).toBe(60);
  });

  it('does not mix in revisions that a rollback reused an hour later', async () => {
    const taken = Math.floor(Date.parse(snapshot.summary.time) / 1000);
    // The cluster had a higher revision before the snapshot, so it was rolled back in between.
    await put(35, 50, { times: [[50, taken - 3600]] });
    await put(30, 40, { times: [[40, taken + 600]] });
    expect(await missingAt(45)).toBe('revisions 41 to 45 are missing');
    // It was rolled back a second time.
    await put(20, 38, { times: [[38, taken + 3600]] });
    await put(40, 50, { times: [[50, taken + 4000]] });
    expect([await missingAt(40), await missingAt(45)]).toEqual([undefined, 'revisions 41 to 45 are missing']);
  });

  it('does not mix in revisions that a rollback reused minutes later', async () => {
    const other = writes.map((write) => ({ ...write, value: `other ${write.main}` }));
    const ofRow = (all: readonly Write[], revision: number): number =>
      crc32c(Buffer.concat(encodeRow(all.find(({ main }) => main === revision)!)));
    await put(30, 40);
    await put(36, 50, { before: ofRow(other, 36) }, new Date(), other);
    await put(40, 60, { before: ofRow(other, 40) }, new Date(), other);
    expect([await missingAt(40), await missingAt(45)]).toEqual([undefined, 'revisions 41 to 45 are missing']);
    await put(40, 50, { before: ofRow(writes, 40) });
    expect(await missingAt(50)).toBeUndefined();
    // The snapshot itself may be from before the rollback.
    const lost = { ...snapshot, summary: { ...snapshot.summary, revision: 29 } };
    await put(28, 36, {}, new Date(), other);
    const moment = await replayChangeLog(lost, 30).catch((error: unknown) => error);
    expect(moment).toMatchObject({ code: 'moment.ahead' });
  });

  it('does not replay writes that a rollback undid just before the snapshot', async () => {
    const minuteBefore = new Date(Date.parse(snapshot.summary.time) - 60_000);
    await put(25, 45, {}, minuteBefore);
    expect(await missingAt(40)).toBe('revisions 31 to 40 are missing');
    await put(29, 35);
    expect([await missingAt(35), await missingAt(40)]).toEqual([undefined, 'revisions 36 to 40 are missing']);
  });

  it('uses the segments of a follower whose clock is behind', async () => {
    const taken = Date.parse(snapshot.summary.time);
    await put(25, 35, {}, new Date(taken - 120_000));
    await put(35, 45, {}, new Date(taken - 60_000));
    await put(45, 55);
    expect(await missingAt(50)).toBeUndefined();
  });

  it('uses the segments of a follower that was paused, or whose clock was an hour ahead', async () => {
    const now = Date.now();
    await put(20, 25, {}, new Date(now + 360_000));
    await put(25, 40, {}, new Date(now + 3_600_000));
    await put(40, 50, {}, new Date(now + 420_000));
    expect(await missingAt(50)).toBeUndefined();
  });

  it('uses only the segments with the timeline number of the snapshot, whatever their times are', async () => {
    snapshot = {
      ...snapshot,
      summary: { ...snapshot.summary, etcd: { ...snapshot.summary.etcd, timeline: 2 } },
    };
    await put(30, 60, { timeline: 1 });
    await put(25, 35, { timeline: 2 }, new Date(Date.now() + 3_600_000));
    await put(35, 40, { timeline: 2 }, new Date(Date.now() - 120_000));
    await put(40, 60, { timeline: 3 });
    expect([await missingAt(40), await missingAt(42)]).toEqual([undefined, 'revisions 41 to 42 are missing']);
  });

  it('refuses a base snapshot without a cluster id', async () => {
    await put(30, 40);
    const { clusterId: _clusterId, ...etcd } = snapshot.summary.etcd;
    const ofFile = { ...snapshot, summary: { ...snapshot.summary, etcd } };
    await expect(replayChangeLog(ofFile, 35)).rejects.toMatchObject({ code: 'moment.ahead' });
  });

  it('needs nothing from cold storage, and reads a large segment again', async () => {
    const large = Buffer.alloc(3 * 1024 * 1024, 0).map(() => Math.random() * 256);
    writes.push({ main: 70, key: '/large', value: large });
    await put(30, 70);
    const moment = await deriveSnapshotAtRevision(snapshot, 70);
    const wanted = listSnapshotChunks(moment, { database: true, attachments: false });
    const plan = await planThaw(
      moment.cluster,
      new Map([...wanted.keys()].map((digest) => [digest, undefined])),
    );
    expect(plan).toMatchObject({ absent: [], hot: { objects: wanted.size } });
    const { revision } = await restoreToFile(moment, path.join(scratch.folder, 'restored.db'));
    expect(revision).toBe(70);
    const view = await viewSnapshot(snapshot, { revision: 70 });
    const [entry] = await view.listKeyVersions(Buffer.from('/large'));
    await view.readValues([entry!], (_, value) => expect(Buffer.compare(large, value)).toBe(0));
    expect.assertions(3);
  });
});
