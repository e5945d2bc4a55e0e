import { chmod, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { jest } from '@jest/globals';
import { importFile } from '@etcd-kloset/backup';
import { replayChangeLog, verifyChangeLog, verifyReplayAgainstRecordedHashes } from '@etcd-kloset/change-log';
import { putSegment, readSegmentsAfterSnapshot, type RecordedHash } from '@etcd-kloset/kloset';
import { crc32c } from '@etcd-kloset/mvcc';
import { type OpenedSnapshot, type Verification } from '@etcd-kloset/snapshot-io';
import {
  encodeRow,
  buildEtcdFile,
  makeTestStore,
  ScratchFolder,
  type TestStore,
  type Write,
} from '@etcd-kloset/snapshot-io/testing';
import {
  deriveSnapshotAtRevision,
  openSnapshot,
  verifyAndPrepareRowsAndLeases,
  restoreToFile,
} from '@etcd-kloset/restore';

const ETCD = 'cdf818194e3a8c32';
const BASE = 30;
/** The writes that etcd holds, at revisions 10 to 69. */
const WRITES = Array.from({ length: 60 }, (_, i): Write => ({
  main: 10 + i,
  key: `/k/${i % 7}`,
  value: `${i}`,
}));
/** A later write replaces this key before revision 40, so only a hash of the history can reveal the change. */
const FORGED = WRITES.map((write) => (write.main === 32 ? { ...write, value: 'forged' } : write));

/** The HashKV of an etcd that has never compacted: a CRC of the bucket's name and all rows. */
function hashAt(revision: number, member = 'm1', writes = WRITES): RecordedHash {
  const rows = writes.filter(({ main }) => main <= revision).flatMap(encodeRow);
  const hash = crc32c(Buffer.concat([Buffer.from('key'), ...rows]));
  return { revision, compactRevision: 0, hash, members: [member] };
}

describe("verifying the change log against etcd's hashes", () => {
  let scratch: ScratchFolder;
  let test: TestStore;
  let snapshot: OpenedSnapshot;

  beforeEach(async () => {
    scratch = new ScratchFolder();
    test = await makeTestStore();
    const file = scratch.writeNamedFile(
      'base.db',
      buildEtcdFile(
        WRITES.filter(({ main }) => main <= BASE),
        undefined,
        {},
      ),
    );
    const { store, ring } = test.cluster;
    const { id } = await importFile({ store, ring, cluster: 'prod', file, skipHashCheck: true });
    const opened = await openSnapshot(store, ring, id);
    const etcd = { ...opened.summary.etcd, clusterId: ETCD };
    snapshot = { ...opened, summary: { ...opened.summary, etcd, proof: 'proven' } };
  });
  afterEach(async () => {
    await test.remove();
    scratch.remove();
  });

  function put(after: number, to: number, hashes: RecordedHash[], writes = WRITES): Promise<string> {
    const rows = writes.filter(({ main }) => main > after && main <= to).map(encodeRow);
    const raw = {
      bytes: Buffer.concat(rows.flat()),
      lengths: Uint32Array.from(rows, ([key, value]) => key.length + value.length),
      tombstones: new Uint8Array(rows.length),
    };
    return putSegment(test.cluster, { etcdCluster: ETCD, after, to, times: [], hashes }, raw, new Date());
  }

  const readSegments = () => readSegmentsAfterSnapshot(test.cluster, snapshot.summary, undefined);

  async function verifyAt(revision: number): Promise<Verification> {
    const segments = await readSegments();
    const { state } = await replayChangeLog(snapshot, revision, { segments });
    return verifyReplayAgainstRecordedHashes(state, segments);
  }

  it('verifies the restore points up to the last hash, and no later one', async () => {
    await put(BASE, 40, [hashAt(40)]);
    await put(40, 60, [hashAt(50)]);
    for (const revision of [35, 40, 45, 50])
      expect(await verifyAt(revision)).toEqual({ status: 'verified', verifiedUpTo: revision });
    expect(await verifyAt(51)).toEqual({ status: 'unverified', verifiedUpTo: 50 });
    const segments = await readSegments();
    expect(await verifyChangeLog(snapshot, segments, {})).toEqual({ status: 'verified', verifiedUpTo: 50 });
    expect(await verifyChangeLog(snapshot, segments, { upTo: 39 })).toMatchObject({ status: 'unverified' });
  });

  it('reports a wrong value, even for a restore point before the hash', async () => {
    await put(BASE, 40, [hashAt(40)], FORGED);
    const mismatch = { status: 'mismatch', verifiedUpTo: BASE };
    for (const revision of [35, 40]) expect(await verifyAt(revision)).toMatchObject(mismatch);
    expect(await verifyChangeLog(snapshot, await readSegments(), {})).toMatchObject(mismatch);
  });

  it.each([
    ['verified', WRITES, [hashAt(50)]],
    ['mismatch', FORGED, [hashAt(50)]],
    ['unverified', WRITES, []],
  ])(
    'restores the same file whether or not the verification shares its pass (%s)',
    async (status, writes, hashes) => {
      await put(BASE, 40, [], writes);
      await put(40, 60, hashes, writes);
      const state = await deriveSnapshotAtRevision(snapshot, 35);
      const prepared = await verifyAndPrepareRowsAndLeases(state);
      expect(prepared.verification.status).toBe(status);
      const shared = await restoreToFile(prepared.snapshot, path.join(test.folder, 'shared.db'));
      const separate = await restoreToFile(state, path.join(test.folder, 'separate.db'));
      expect(shared.sha256).toBe(separate.sha256);
    },
  );

  it('reads the rows of each segment and each table once for a verified restore', async () => {
    await put(BASE, 40, []);
    await put(40, 60, [hashAt(50)]);
    const segments = await readSegments();
    const get = jest.spyOn(snapshot.cluster.store.storage, 'get');
    const prepared = await verifyAndPrepareRowsAndLeases(await deriveSnapshotAtRevision(snapshot, 35));
    await restoreToFile({ ...prepared.snapshot, verify: undefined }, path.join(test.folder, 'restored.db'));
    const reads = get.mock.calls.map(([name, range]) => `${path.basename(name)} ${range?.offset ?? 0}`);
    const expected = [
      ...segments.map(({ chunkLocation }) => `${chunkLocation.object} ${chunkLocation.offset}`),
      ...snapshot.snapshotMap.tables.map(({ digest }) => `${digest} 0`),
    ];
    expect(reads.filter((read) => expected.includes(read)).sort()).toEqual(expected.sort());
  });

  it('names the member that disagrees, and the last revision on which all members agreed', async () => {
    await put(BASE, 50, [hashAt(40), hashAt(50), hashAt(50, 'm2', FORGED)]);
    expect(await verifyChangeLog(snapshot, await readSegments(), {})).toEqual({
      status: 'mismatch',
      verifiedUpTo: 40,
      reason: 'the change log does not match the hash of etcd member m2 at revision 50',
    });
  });

  it('does not trust a later hash for a restore point whose rows etcd had already compacted', async () => {
    await put(BASE, 50, [{ ...hashAt(50), compactRevision: 40 }]);
    expect(await verifyAt(35)).toEqual({ status: 'unverified', verifiedUpTo: BASE });
  });

  it.each([
    ['a gap', 42, false],
    ['a corrupt segment', 40, true],
  ])(
    'leaves a restore point unverified if %s lies between it and the next hash',
    async (_, after, corrupts) => {
      await put(BASE, 40, []);
      const file = path.join(test.folder, 'followed', test.cluster.id, await put(after, 45, []));
      await put(45, 50, [hashAt(50)]);
      const segments = await readSegments();
      if (corrupts) {
        const bytes = await readFile(file);
        bytes[bytes.length - 100]! ^= 1;
        await chmod(file, 0o600);
        await writeFile(file, bytes);
      }
      const { state } = await replayChangeLog(snapshot, 35, { segments });
      expect(await verifyReplayAgainstRecordedHashes(state, segments)).toEqual({
        status: 'unverified',
        verifiedUpTo: BASE,
      });
      expect(await verifyChangeLog(snapshot, segments, {})).toMatchObject({ status: 'unverified' });
    },
  );
});
