import { link, mkdir, open, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { resolveTestProgram, runWithMemoryLimit } from '@etcd-kloset/testing';
import { makeTestStore, type TestStore } from '../check/testing/test-store.ts';
import { ByteWriter } from '../format/byte-reader-writer.ts';
import { chunkName, clusterConfigObjectName, snapshotRecordName, tableName } from '../format/object-names.ts';
import { encodeSummary } from '../format/snapshot-summary.ts';
import { createCredentialRing, issueWriterCredential } from '../keys/credential.ts';
import { encodeCredential } from '../keys/credential-file.ts';
import { encryptChunk } from '../objects/chunk-object.ts';
import { encodeHeader } from '../objects/header.ts';
import { encryptMetadataObject } from '../objects/metadata-object.ts';
import { encryptRecord } from '../objects/snapshot-record.ts';
import { appendChecksumTrailer } from '../crypto/digests.ts';
import { sampleSummary } from '../spec-support/sample-summary.ts';
import { encryptRecordParts, type PlainParts } from '../spec-support/record-parts.ts';
import { joinPartsAndComputeDigest, type Cluster } from '../cluster/cluster-folder.ts';

const PROGRAM = resolveTestProgram(path.join(import.meta.dirname, '../spec-support/hostile-reads-main.ts'));
const MIB = 1024 * 1024;
/** The memory limit of the API in Kubernetes. */
const CONTAINER_MIB = 512;

let test: TestStore;
let credential: string;
beforeEach(async () => {
  test = await makeTestStore();
  credential = path.join(test.folder, '..', `${path.basename(test.folder)}.credential`);
  await writeFile(credential, encodeCredential(issueWriterCredential(test.bundle)), { mode: 0o600 });
});
afterEach(async () => {
  await test.remove();
  await rm(credential);
});

/** Runs the named reads in a process with limited memory, and returns the outcome of each. */
const readIt = (...what: readonly string[]): Promise<unknown> => readWithin(CONTAINER_MIB, what);
const readWithin = (mebibytes: number, what: readonly string[]): Promise<unknown> =>
  runWithMemoryLimit(mebibytes, PROGRAM, [test.folder, credential, what.join()]);

const CLUSTER = 'c'.repeat(32);
const idFor = (at: number): string => `20261124t190000000z-${String(at).padStart(8, '0')}`;

async function preparePath(name: string): Promise<string> {
  const file = path.join(test.folder, name);
  await mkdir(path.dirname(file), { recursive: true });
  return file;
}

/** Creates a sparse file, which uses no disk space but would fill memory if it were read. */
async function putSparse(name: string, size: number): Promise<void> {
  const file = await open(await preparePath(name), 'wx');
  await file.truncate(size);
  await file.close();
}

/** The same bytes under several names. */
async function putLinked(names: readonly string[], bytes: readonly Uint8Array[]): Promise<void> {
  const [first, ...others] = await Promise.all(names.map(preparePath));
  await writeFile(first!, bytes);
  for (const other of others) await link(first!, other);
}

/** Forges a record. This needs no key, because the list of needed objects is not encrypted. */
function recordWithNeeds(count: number): Uint8Array[] {
  const one = new ByteWriter(34).u8(1).writeBytes(new Uint8Array(32)).varint(1).finish();
  const list = Buffer.concat([
    new ByteWriter(8).varint(count).finish(),
    Buffer.alloc(count * one.length, one),
  ]);
  const sizes = new ByteWriter(12).u32(48).u32(48).u32(list.length).finish();
  return appendChecksumTrailer([encodeHeader('KLS', 1), sizes, new Uint8Array(96), list]);
}

describe('a store that was filled with objects to exhaust its readers’ memory', () => {
  it('can be read despite huge records', async () => {
    // Each 60 MiB record is within the limit, but together they exceed the available memory.
    for (let at = 0; at < 11; at++)
      await putSparse(snapshotRecordName(CLUSTER, idFor(at)), (at < 2 ? 250 : 60) * MIB);
    expect(await readIt('summaries', 'lists')).toEqual([
      ['object.malformed', 'object.rotten'],
      [1, 0, 11],
    ]);
  });

  it('can be read despite records that list millions of objects', async () => {
    const names = Array.from({ length: 4 }, (_, at) => snapshotRecordName(CLUSTER, idFor(at)));
    await putLinked(names, recordWithNeeds(1_500_000));
    expect(await readIt('summaries', 'check')).toEqual([['object.malformed'], ['malformed']]);
  });

  it('fails with an error if the server lists names endlessly', async () => {
    // hostile-store.chaos-spec.ts shows that the names up to the limit fit into memory.
    expect(await readWithin(256, ['repeated'])).toEqual(['store.too-many-objects']);
  });

  it('can be opened despite thousands of key files', async () => {
    const names = Array.from({ length: 2000 }, (_, at) => `keys/eve-${String(at).padStart(16, '0')}.age`);
    await putLinked(names, [Buffer.alloc(MIB, 'x')]);
    expect(await readIt('keys')).toEqual(['opened']);
  });
});

describe('a store with decompression bombs that were written with one cluster’s key', () => {
  const mine = (): Pick<Cluster, 'ring' | 'id'> => {
    const ring = createCredentialRing(issueWriterCredential(test.bundle, 'mine'));
    return { ring, id: ring.getClusterId('mine') };
  };
  /** Repeats pieces up to the given size. The result compresses to a few kilobytes. */
  function filled(before: Uint8Array, piece: (at: number) => Uint8Array, mebibytes: number): Buffer {
    const pieces: Uint8Array[] = [before];
    for (let at = 0, size = before.length; size < mebibytes * MIB; at++) {
      size += pieces[pieces.push(piece(at)) - 1]!.length;
    }
    return Buffer.concat(pieces);
  }
  async function putRecords(parts: PlainParts): Promise<void> {
    for (let at = 0; at < 3; at++) {
      await test.storage.put(
        snapshotRecordName(mine().id, idFor(at)),
        encryptRecordParts(mine(), idFor(at), parts),
      );
    }
  }
  const text = (words: string): Buffer => Buffer.from(words);
  const NO_NEEDS = Buffer.of(0);

  it('rejects a summary and a configuration with millions of distinct JSON keys', async () => {
    const things = (at: number): Buffer =>
      text(Array.from({ length: 1000 }, (_, i) => `{"${at * 1000 + i}":0},`).join(''));
    const before = text('{"format":1,"name":"mine","more":[');
    const summary = Buffer.concat([filled(before, things, 24), text('0]}')]);
    await putRecords({ summary, map: NO_NEEDS, list: NO_NEEDS });
    const kind = { magic: 'KLG', kind: 'config', id: '00000001' } as const;
    await test.storage.put(
      clusterConfigObjectName(mine().id, 1),
      encryptMetadataObject(mine().ring, mine().id, kind, [summary]),
    );
    expect(await readIt('summaries', 'lists')).toEqual([['object.malformed'], [1, 0, 3]]);
  });

  it('rejects a map that lists one chunk millions of times', async () => {
    const summary = encodeSummary(sampleSummary({ cluster: 'mine', id: idFor(0) }));
    const list = new ByteWriter(99)
      .varint(2)
      .u8(1)
      .writeBytes(new Uint8Array(32))
      .varint(1)
      .u8(2)
      .writeBytes(new Uint8Array(32))
      .varint(1);
    const head = new ByteWriter(99).u8(1).varint(1).varint(1).varint(7_000_000).finish();
    const map = filled(head, () => Buffer.alloc(9000), 63);
    await putRecords({ summary, map, list: list.finish() });
    expect(await readIt('snapshots')).toEqual([['object.malformed']]);
  });

  it('rejects tables with millions of sections', async () => {
    const head = new ByteWriter(99).u8(1).varint(1_700_000).finish();
    for (let at = 0; at < 3; at++) {
      const plain = filled(head, () => Buffer.alloc(38_000), 63);
      const { digest, parts } = joinPartsAndComputeDigest(
        encryptMetadataObject(mine().ring, mine().id, { magic: 'KLT', kind: 'table', id: '' }, [plain]),
      );
      await test.storage.put(tableName(mine().id, digest), parts);
    }
    expect(await readIt('tables')).toEqual([['object.malformed']]);
  });

  it('can be checked in full despite a chunk that decompresses to most of the memory', async () => {
    const { ring, id } = mine();
    const key = { store: ring.store, cluster: id, epoch: 1 };
    const payload = { index: NO_NEEDS, values: Buffer.alloc(480 * MIB) };
    const { digest, size, parts } = joinPartsAndComputeDigest(
      encryptChunk(ring.dataPublicKey(1), key, 'buckets', payload),
    );
    await test.storage.put(chunkName(id, digest), parts);
    const map = { tables: [], rowChunks: [], bucketChunks: [{ digest, size }] };
    const rows = { total: 0, new: 0 };
    const summary = sampleSummary({ cluster: 'mine', id: idFor(0), rows });
    const record = encryptRecord(ring, id, summary, map, [{ kind: 'chunk', digest, size }]);
    await test.storage.put(snapshotRecordName(id, idFor(0)), record);
    expect(await readIt('checkData')).toEqual([expect.arrayContaining(['unreadable'])]);
  });
});
