import { readdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import {
  checkStore,
  chunkName,
  clusterConfigObjectName,
  createCredentialRing,
  issueWriterCredential,
  listClusterObjects,
  damageNoteName,
  parseObjectName,
  putDamageNote,
  readRecordWithoutDecrypting,
  snapshotRecordName,
  tableName,
  type CheckProblem,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { importFile, type ImportOptions } from '@etcd-kloset/backup';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import { openSnapshot, readAttachments, restoreToFile } from '@etcd-kloset/restore';
import { createStoreDamager, type StoreDamager } from './support/damage.ts';
import { writeEtcdFile, type EtcdWrite } from './support/etcd-file.ts';
import { makeTestStore, type TestStore } from './support/test-store.ts';

/**
 * `npm run test:fuzz` applies every kind of damage to every object. `npm test` distributes the kinds over the
 * objects, so that each kind is still applied to some of them.
 */
const { randomTimes } = globalThis as { randomTimes?: number };
const selectCases = <T>(all: Iterable<T>, object: number, stride: number): T[] =>
  [...all].filter((_, at) => randomTimes !== undefined || at % stride === object % stride);

/** Returns pseudo-random bytes that depend only on the seed. */
function noise(seed: number, length: number): Buffer {
  const bytes = Buffer.alloc(length);
  let state = seed * 2 + 1;
  for (let i = 0; i < length; i++) {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    bytes[i] = state >>> 24;
  }
  return bytes;
}

function writesUpTo(revision: number): EtcdWrite[] {
  return Array.from({ length: revision - 1 }, (_, i) => ({
    revision: i + 2,
    key: `/registry/configmaps/default/${(i + 2) % 61}`,
    value: i % 40 === 13 ? undefined : noise(i, 300),
  }));
}

/**
 * The store has two clusters. `alpha` has two snapshots that share a chunk, one of them with an attachment.
 * `beta` has one opaque snapshot.
 */
describe('a damaged store', () => {
  let at: TestStore;
  let hand: StoreDamager;
  let a1: SnapshotSummary;
  let a2: SnapshotSummary;
  let b1: SnapshotSummary;
  /** Maps each object name to the snapshots whose records reference it. */
  let objects: Map<string, string[]>;
  /** The name of one sample object of each kind. */
  let samples: Record<
    'shared rows' | 'own rows' | 'buckets' | 'attachment' | 'file' | 'table' | 'record' | 'note' | 'config',
    string
  >;
  const file = (name: string) => path.join(at.folder, name);
  const alpha = () => at.owner.getClusterId('alpha');
  const beta = () => at.owner.getClusterId('beta');

  const importSnapshot = (options: Partial<ImportOptions> & Pick<ImportOptions, 'cluster' | 'file'>) =>
    importFile({ store: at.store, ring: at.owner, ...options });
  const open = (id: string): Promise<OpenedSnapshot> => openSnapshot(at.store, at.owner, id);
  let outputs = 0;
  const restoreWhole = async (id: string): Promise<void> => {
    const snapshot = await open(id);
    await readAttachments(snapshot);
    await restoreToFile(snapshot, file(`restored-${outputs++}.db`));
  };
  const inFolder = async () => (await readdir(at.folder)).sort();

  beforeAll(async () => {
    at = await makeTestStore();
    hand = createStoreDamager(at.storeFolder);
    await writeEtcdFile(file('first.db'), writesUpTo(500));
    await writeEtcdFile(file('second.db'), writesUpTo(700));
    await writeEtcdFile(file('other.db'), writesUpTo(300), { withOddRow: true });
    await writeFile(file('encryption.yaml'), 'kind: EncryptionConfiguration\n'.repeat(100));
    const attach = [file('encryption.yaml')];
    a1 = await importSnapshot({
      cluster: 'alpha',
      file: file('first.db'),
      time: new Date('2026-02-01T00:00:00Z'),
    });
    a2 = await importSnapshot({
      cluster: 'alpha',
      file: file('second.db'),
      time: new Date('2026-02-01T01:00:00Z'),
      attach,
    });
    b1 = await importSnapshot({
      cluster: 'beta',
      file: file('other.db'),
      time: new Date('2026-02-01T02:00:00Z'),
    });
    expect([a1, a2, b1].map(({ encoding }) => encoding)).toEqual(['rows', 'rows', 'opaque']);
    const cluster = { store: at.store, ring: at.owner, id: alpha() };
    const note = await putDamageNote(cluster, { type: 'damaged', objects: [] }, new Date());
    ({ objects, samples } = await indexStoreObjects(note));
  });
  afterEach(() => hand.undo());
  afterAll(() => at.remove());

  async function indexStoreObjects(
    note: string,
  ): Promise<{ objects: typeof objects; samples: typeof samples }> {
    const all = new Map<string, string[]>();
    for await (const { name } of at.storage.list('')) all.set(name, []);
    for (const [id, snapshot] of [
      [alpha(), a1.id],
      [alpha(), a2.id],
      [beta(), b1.id],
    ] as const) {
      all.get(snapshotRecordName(id, snapshot))!.push(snapshot);
      const { neededObjects } = await readRecordWithoutDecrypting({ store: at.store, id }, snapshot);
      for (const { kind, digest } of neededObjects)
        all.get(kind === 'chunk' ? chunkName(id, digest) : tableName(id, digest))!.push(snapshot);
    }
    const { snapshotMap: first } = await open(a1.id);
    const { snapshotMap: second, summary } = await open(a2.id);
    const { snapshotMap: opaque } = await open(b1.id);
    const shared = first.rowChunks[0]!.digest;
    return {
      objects: all,
      samples: {
        'shared rows': chunkName(alpha(), shared),
        'own rows': chunkName(alpha(), second.rowChunks.find(({ digest }) => digest !== shared)!.digest),
        buckets: chunkName(alpha(), first.bucketChunks[0]!.digest),
        attachment: chunkName(alpha(), summary.attachments[0]!.chunks[0]!),
        file: chunkName(beta(), opaque.rowChunks[0]!.digest),
        table: tableName(alpha(), first.tables[0]!.digest),
        record: snapshotRecordName(alpha(), a1.id),
        note: damageNoteName(alpha(), note),
        config: clusterConfigObjectName(alpha(), 1),
      },
    };
  }

  /** Asserts that a check without a key reports only this object, with the snapshots that need it. */
  async function expectCheckReports(
    name: string,
    problems: readonly CheckProblem['problem'][],
  ): Promise<void> {
    const result = await checkStore(at.store);
    const found = result.problems.map(({ object, neededBy }) => ({ object, neededBy }));
    expect(found).toEqual([{ object: name, neededBy: objects.get(name) }]);
    expect(isCopied(name) ? ['copied'] : problems).toContain(result.problems[0]!.problem);
    expect(result.sound).toBe(false);
  }

  /** Whether each cluster's folder has a copy of this object, which readers fall back on. */
  const isCopied = (name: string): boolean => ['store', 'key'].includes(parseObjectName(name).kind);

  it('passes a full check and restores every snapshot before it is damaged', async () => {
    expect(await checkStore(at.store)).toMatchObject({ sound: true, objects: objects.size, snapshots: 3 });
    const all = await checkStore(at.store, { ring: at.owner, readData: true });
    expect(all).toMatchObject({ sound: true, problems: [], warnings: [], snapshots: 3 });
    for (const { id } of [a1, a2, b1]) await restoreWhole(id);
  });

  it('fails the check for a flipped bit at any position of any object', async () => {
    for (const [object, name] of [...objects.keys()].entries()) {
      const intactBytes = await hand.read(name);
      for (const position of selectCases(positions(name, intactBytes.length), object, 9)) {
        await hand.change(name, (bytes) => {
          bytes[position]! ^= 1 << (position % 8);
          return bytes;
        });
        // A flipped bit in the version field can look like a newer format. The object is still reported.
        const versions = position === 3 || position === 4;
        await expectCheckReports(name, versions ? ['rotten', 'newer-format'] : ['rotten']);
        await hand.undo();
      }
    }
  });

  it('fails the check for an empty, truncated, extended or missing object', async () => {
    for (const [object, name] of [...objects.keys()].entries()) {
      const { kind } = parseObjectName(name);
      const intactBytes = await hand.read(name);
      const sized = kind === 'chunk' || kind === 'table';
      const lengths = [0, 1, 8, 40, intactBytes.length >> 1, intactBytes.length - 1, intactBytes.length + 1];
      for (const length of selectCases(lengths, object, 4)) {
        await hand.change(name, () => Buffer.concat([intactBytes, Buffer.of(0)]).subarray(0, length));
        await expectCheckReports(name, sized ? ['wrong-size'] : ['rotten']);
        await hand.undo();
      }
      if (!sized && !isCopied(name)) continue;
      await hand.change(name, () => undefined);
      const { problems } = await checkStore(at.store);
      const problem = isCopied(name) ? 'copied' : 'missing';
      expect(problems).toMatchObject([{ kind, problem, neededBy: objects.get(name) }]);
      await hand.undo();
    }
  });

  it('refuses to restore snapshots that need a damaged object, and restores the others', async () => {
    const short = (bytes: Buffer): Buffer => bytes.subarray(0, 100);
    const gone = (): undefined => undefined;
    for (const [turn, [use, changes, spared]] of (
      [
        ['shared rows', [flipInTheMiddle], b1],
        ['own rows', [flipInTheMiddle, short, gone], a1],
        ['buckets', [flipInTheMiddle], undefined],
        ['attachment', [flipInTheMiddle, gone], undefined],
        ['file', [flipInTheMiddle, short], undefined],
        ['table', [flipInTheMiddle, gone], undefined],
        ['record', [flipInTheMiddle, short], a2],
        ['note', [flipInTheMiddle], a1],
        ['config', [flipInTheMiddle, gone], a1],
      ] as const
    ).entries()) {
      const name = samples[use];
      for (const change of selectCases(changes, turn, changes.length)) {
        await hand.change(name, change);
        const before = await inFolder();
        for (const id of objects.get(name)!) {
          const code: unknown = expect.stringMatching(/^object\.(rotten|missing)$/);
          const message: unknown = expect.stringContaining(name);
          await expect(restoreWhole(id)).rejects.toMatchObject({ code, message });
        }
        expect(await inFolder()).toEqual(before);
        if (spared !== undefined) await restoreWhole(spared.id);
        await hand.undo();
      }
    }
  });

  it('gets an intact snapshot from the first backup after a check, whichever object was damaged', async () => {
    const writer = createCredentialRing(issueWriterCredential(at.bundle));
    for (const uses of [
      ['shared rows', 'attachment', 'config'],
      ['table', 'record'],
    ] as const) {
      const digests: string[] = [];
      for (const use of uses) {
        await hand.change(samples[use], use === 'record' ? () => Buffer.from('x') : flipInTheMiddle);
        if (use !== 'record' && use !== 'config') digests.push(parseObjectName(samples[use]).id);
      }
      const { noted } = await checkStore(at.store, { ring: writer });
      expect(noted.toSorted()).toEqual(digests.toSorted());
      expect((await checkStore(at.store, { ring: writer })).noted).toEqual([]);

      const again = await importSnapshot({
        cluster: 'alpha',
        file: file('second.db'),
        attach: [file('encryption.yaml')],
      });
      const { neededObjects } = await readRecordWithoutDecrypting({ store: at.store, id: alpha() }, again.id);
      for (const digest of digests) expect(neededObjects.map((need) => need.digest)).not.toContain(digest);
      const { problems } = await checkStore(at.store, { ring: at.owner, readData: true });
      expect(problems.map(({ object }) => object)).toEqual(uses.map((use) => samples[use]).toSorted());
      for (const { neededBy } of problems) expect(neededBy).not.toContain(again.id);
      await restoreWhole(again.id);
      await forget(again.id);
      await hand.undo();
    }
  });

  /** Removes the newest backup, so that each round starts with the same snapshots. */
  async function forget(id: string): Promise<void> {
    await at.storage.delete(snapshotRecordName(alpha(), id));
    for await (const { name } of at.storage.list('')) if (!objects.has(name)) await at.storage.delete(name);
    expect((await listClusterObjects({ store: at.store, id: alpha() })).snapshots).toEqual([a1.id, a2.id]);
  }
});

function flipInTheMiddle(bytes: Buffer): Buffer {
  bytes[bytes.length >> 1]! ^= 16;
  return bytes;
}

/**
 * Returns the byte offsets to damage: header fields, the middle, the end, and twelve repeatable random ones.
 */
function positions(name: string, length: number): Set<number> {
  const random = noise(name.length + length, 40);
  const anywhere = Array.from({ length: 12 }, (_, i) => random.readUInt16LE(i * 2) / 65_536);
  return new Set(
    [
      ...[0, 1, 2, 3, 4, 5, 8, 9, 12, 20, 25, 26],
      ...[length >> 1, length - 33, length - 32, length - 1],
      ...anywhere.map((share) => Math.floor(share * length)),
    ].filter((position) => position >= 0 && position < length),
  );
}
