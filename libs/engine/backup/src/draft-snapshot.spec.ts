import { buffer } from 'node:stream/consumers';
import { checkStore } from '@etcd-kloset/kloset';
import { openSnapshot, readAttachments, streamSnapshot } from '@etcd-kloset/restore';
import {
  bindStorageMethods,
  buildEtcdFile,
  makeTestStore,
  ScratchFolder,
  type TestStore,
  type Write,
} from '@etcd-kloset/snapshot-io/testing';
import { WorkerThreads } from '@etcd-kloset/snapshot-io';
import { buildUnverifiedVerdict } from './3-prove/compare-hashes.ts';
import { draftFile } from './spec-support/drafted-file.ts';
import { createStagingSink, type StagedSink } from './spec-support/staged-sink.ts';
import { commitDraft } from './5-commit/commit-draft.ts';
import { importFile } from './import/import-file.ts';
import { type MadeDraft } from './4-store/snapshot-draft.ts';
import { type MakeDraftOptions } from './stream-to-draft.ts';

let scratch: ScratchFolder;
/** `packers` have access to the spool file. `workers` encrypt what they packed. */
let packers: WorkerThreads;
let workers: WorkerThreads;
let test: TestStore;
beforeAll(() => {
  scratch = new ScratchFolder();
  packers = new WorkerThreads(1);
  workers = new WorkerThreads(1);
});
beforeEach(async () => (test = await makeTestStore()));
afterEach(() => test.remove());
afterAll(async () => {
  await Promise.all([packers.close(), workers.close()]);
  scratch.remove();
});

const makeWrites = (count: number, from = 10): Write[] =>
  Array.from({ length: count }, (_, i) => ({
    main: from + i,
    key: `/k/${i % 500}`,
    value: `value ${from + i} `.repeat(30),
  }));

interface Drafted extends MadeDraft {
  readonly sink: StagedSink;
}

async function draft(file: Uint8Array, options: Partial<MakeDraftOptions> = {}): Promise<Drafted> {
  const sink = createStagingSink(test.cluster, packers, { workers });
  return { ...(await draftFile(test.cluster, scratch, file, sink, options)), sink };
}

async function commit({ draft: made, sink }: Drafted) {
  await sink.storeAll();
  const now = new Date(made.startedAt.getTime() + 60_000);
  const storage = { ...bindStorageMethods(test.storage), now: () => Promise.resolve(now) };
  const cluster = { ...test.cluster, store: { ...test.cluster.store, storage } };
  return commitDraft(cluster, made, (sequence) => sink.storedOf(sequence), { now: () => now });
}

async function restored(id: string): Promise<Buffer> {
  const { parts } = await streamSnapshot(test.cluster.store, test.ring, id, 'prod');
  return buffer(parts);
}

async function expectIntact(): Promise<void> {
  const { problems } = await checkStore(test.cluster.store, { ring: test.ring, readData: true });
  expect(problems).toEqual([]);
}

/** A database whose last pages are overwritten. */
function broken(writes: readonly Write[]): Buffer {
  const file = buildEtcdFile(writes);
  file.fill(0xee, file.length - 40_000);
  return file;
}

describe('a database whose chunks are stored by other workers', () => {
  it('gives the same snapshot as a direct backup, and its rows are reused the next time', async () => {
    const file = buildEtcdFile(makeWrites(9000));
    const first = await draft(file);
    const summary = await commit(first);

    const alone = await makeTestStore();
    const direct = await importFile({
      store: alone.cluster.store,
      ring: alone.ring,
      cluster: 'prod',
      file: scratch.writeNamedFile('direct.db', file),
      skipHashCheck: true,
    });
    await alone.remove();
    for (const same of ['rows', 'chunks', 'statusHash', 'buckets', 'revision', 'stream', 'encoding'] as const)
      expect([same, summary[same]]).toEqual([same, direct[same]]);
    // Only the labels and the member in the record differ.
    expect(Math.abs(summary.bytes.added - direct.bytes.added)).toBeLessThan(200);

    const again = await draft(file);
    expect(again.draft.sections).toEqual([]);
    expect(again.draft.summary.rows).toEqual({ total: 9000, new: 0 });
    await expectIntact();
  });

  it('stores its attachments, which the draft lists', async () => {
    const attachments = [{ name: 'pki/ca.crt', mode: 0o600, bytes: Buffer.from('a certificate') }];
    const made = await draft(buildEtcdFile(makeWrites(10)), { attachments });
    expect(made.draft.attachmentChunks).toHaveLength(1);
    const { id } = await commit(made);
    const files = await readAttachments(await openSnapshot(test.cluster.store, test.ring, id));
    expect(files).toEqual(attachments);
  });

  it('limits the total size of restored attachments, even if a forged record lists one many times', async () => {
    const attachments = [{ name: 'pki/ca.crt', mode: 0o600, bytes: Buffer.alloc(4 * 1024 * 1024) }];
    const { id } = await commit(await draft(buildEtcdFile(makeWrites(10)), { attachments }));
    const opened = await openSnapshot(test.cluster.store, test.ring, id);
    const listed = (times: number) => {
      const [attached] = opened.summary.attachments;
      const summary = { ...opened.summary, attachments: Array.from({ length: times }, () => attached!) };
      return readAttachments({ ...opened, summary });
    };
    expect(await listed(16)).toHaveLength(16);
    await expect(listed(17)).rejects.toMatchObject({ code: 'restore.bad-attachment' });
  });

  it('is stored as an opaque snapshot if it cannot be decoded', async () => {
    const file = broken(makeWrites(9000));
    const made = await draft(file);
    expect(made.draft.summary).toMatchObject({ encoding: 'opaque', proof: 'unproven' });
    expect(made.draft.sections.map(({ stored }) => stored)).toEqual(made.draft.sections.map(() => undefined));
    const { id } = await commit(made);
    expect((await restored(id)).subarray(0, -32).equals(file)).toBe(true);
    // Unchanged blocks are reused, like rows.
    const changed = Buffer.from(file);
    changed.write('something else', 8 * 65_536);
    const next = await draft(changed);
    expect(next.draft.summary.rows.new).toBe(1);
    await commit(next);
    await expectIntact();
  });

  it("is stored as an opaque snapshot if the decoded rows do not match the member's hash", async () => {
    const file = buildEtcdFile(makeWrites(9000));
    const wrong = { ...buildUnverifiedVerdict('our rows do not give the hash', []), decodingIsWrong: true };
    const made = await draft(file, { verifyRows: () => Promise.resolve(wrong) });
    expect(made.draft.summary.encoding).toBe('opaque');
    const [first] = made.draft.sections;
    // The sequence numbers used for the row chunks are not reused for the block chunks.
    expect(first!.sequence).toBe(2);
    expect(made.sink.waiting.has(0)).toBe(true);
    const { id } = await commit(made);
    expect((await restored(id)).subarray(0, -32).equals(file)).toBe(true);
    await expectIntact();
  });

  it('is not drafted if the sink rejects its chunks', async () => {
    const put = () => Promise.reject(new Error('staging is gone'));
    const sink = { ...createStagingSink(test.cluster, packers, { workers }), put };
    await expect(draftFile(test.cluster, scratch, buildEtcdFile(makeWrites(9000)), sink)).rejects.toThrow(
      'staging is gone',
    );
  });
});
