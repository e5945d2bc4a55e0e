import path from 'node:path';
import {
  buildEtcdFile,
  makeTestStore,
  sampleSummary,
  ScratchFolder,
  type TestStore,
  type Write,
} from '@etcd-kloset/snapshot-io/testing';
import {
  deriveSnapshotAtRevision,
  openSnapshot,
  requireRevisionInSnapshot,
  restoreToFile,
} from '@etcd-kloset/restore';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { importFile } from '../import/import-file.ts';

describe('requesting a revision of a snapshot', () => {
  const summary = sampleSummary({ compactRevision: 100, revision: 120 });

  it.each([
    [99, 'moment.compacted', /holds the revisions from 100 to 120.*restore-points --revision 99/],
    [121, 'moment.ahead', /holds the revisions from 100 to 120.*restore-points --revision 121/],
  ])('refuses revision %s, and says which revisions the snapshot holds', (revision, code, advice) => {
    expect(() => requireRevisionInSnapshot(summary, revision)).toThrow(
      expect.objectContaining({ code, advice: expect.stringMatching(advice) as string }) as Error,
    );
  });

  it.each([100, 120])('holds %s', (revision) => {
    expect(() => requireRevisionInSnapshot(summary, revision)).not.toThrow();
  });

  it('allows only the last revision of an undecoded database', () => {
    const opaque = sampleSummary({ encoding: 'opaque', compactRevision: 0, revision: 120 });
    expect(() => requireRevisionInSnapshot(opaque, 120)).not.toThrow();
    expect(() => requireRevisionInSnapshot(opaque, 119)).toThrow(
      /could not be decoded, so only its last revision/,
    );
  });
});

describe('a snapshot at an earlier revision', () => {
  let scratch: ScratchFolder;
  let test: TestStore;
  let snapshot: OpenedSnapshot;

  beforeAll(async () => {
    scratch = new ScratchFolder();
    test = await makeTestStore();
    // The second snapshot shares chunks with the first, and adds one.
    const writes = Array.from({ length: 300 }, (_, i): Write => ({
      main: 10 + 2 * i,
      key: `/k/${i}`,
      value: `${i}`,
    }));
    for (const count of [200, 300]) {
      const file = scratch.writeNamedFile(`${count}.db`, buildEtcdFile(writes.slice(0, count)));
      await importFile({
        store: test.cluster.store,
        ring: test.ring,
        cluster: 'prod',
        file,
        skipHashCheck: true,
      });
    }
    snapshot = await openSnapshot(test.cluster.store, test.ring, 'latest');
    expect(snapshot.snapshotMap.rowChunks).toHaveLength(2);
  });
  afterAll(async () => {
    await test.remove();
    scratch.remove();
  });

  it('needs only the chunks with rows up to that revision', async () => {
    const { summary, snapshotMap } = await deriveSnapshotAtRevision(snapshot, 110);
    expect(snapshotMap.rowChunks.map(({ digest }) => digest)).toEqual([
      snapshot.snapshotMap.rowChunks[0]!.digest,
    ]);
    expect(summary).toMatchObject({ revision: 110, rows: { total: 51 } });
  });

  it('falls back to the last write before a revision without rows', async () => {
    expect((await deriveSnapshotAtRevision(snapshot, 111)).summary.revision).toBe(110);
  });

  it('is the snapshot itself at its last revision', async () => {
    expect(await deriveSnapshotAtRevision(snapshot, snapshot.summary.revision)).toBe(snapshot);
  });

  it('is not restored if the tables do not match the backup', async () => {
    const moment = await deriveSnapshotAtRevision(snapshot, 110);
    const { summary, snapshotMap } = snapshot;
    const output = path.join(scratch.folder, 'restored.db');
    const other = { summary: { ...summary, statusHash: summary.statusHash ^ 1 }, snapshotMap };
    await expect(restoreToFile({ ...moment, baseSnapshot: other }, output)).rejects.toMatchObject({
      code: 'restore.not-equal',
    });
    expect(await restoreToFile(moment, output)).toMatchObject({ revision: 110, leasesMade: 0 });
  });
});
