import { hash } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import * as fc from 'fast-check';
import { isStorageError } from '@etcd-kloset/storage';
import { KlosetStoreError } from '../errors.ts';
import { encodeBlocksPayload, encodeBucketsPayload } from '../format/bucket-and-block-payloads.ts';
import {
  chunkName,
  newTimestampedId,
  damageNoteName,
  snapshotRecordName,
  STORE_FILE,
  tableName,
} from '../format/object-names.ts';
import { encodeRowsPayload, type PayloadSections } from '../format/rows-payload.ts';
import { encodeSnapshotMap, type NeededObject } from '../format/snapshot-map.ts';
import { encodeSummary } from '../format/snapshot-summary.ts';
import { encodeTable } from '../format/row-index-table.ts';
import { type ChunkKind } from '../objects/chunk-object.ts';
import { encryptMetadataObject } from '../objects/metadata-object.ts';
import { appendChecksumTrailer } from '../crypto/digests.ts';
import { encryptRecordParts } from '../spec-support/record-parts.ts';
import { joinPartsAndComputeDigest, type EncryptedObject } from '../cluster/cluster-folder.ts';
import { decodeStoreFile } from '../open/root-files.ts';
import { checkStore } from './check-store.ts';
import { damageObject } from './testing/damage.ts';
import { mutation, type Mutation } from './testing/mutations.ts';
import { encodeRawRows, sampleRows } from './testing/plain-rows.ts';
import { putChunk, putSnapshot, type SnapshotParts } from './testing/put-snapshot.ts';
import { makeTestStore, type TestStore } from './testing/test-store.ts';

/**
 * These objects have valid digests, encryption and trailers, but arbitrary content. An attacker with a stolen
 * key could write them.
 */
describe('a check of maliciously crafted objects', () => {
  let test: TestStore;
  let base: SnapshotParts;
  const rows = sampleRows(2, 40);

  beforeAll(async () => {
    test = await makeTestStore();
    base = await putSnapshot(test, {
      cluster: 'one',
      chunks: [rows],
      attachment: 'file',
      time: new Date('2026-01-01T00:00:00Z'),
    });
  });
  afterAll(() => test.remove());

  /** The check must finish, and must not blame the intact snapshot. */
  const check = async (): Promise<void> => {
    const { problems } = await checkStore(test, { ring: test.ring, readData: true, note: false });
    for (const { neededBy } of problems) expect(neededBy).not.toContain(base.summary.id);
  };
  const putRaw = async (name: string, parts: readonly Uint8Array[], work: () => Promise<void>) => {
    await writeFile(path.join(test.folder, name), Buffer.concat(parts));
    try {
      await work();
    } finally {
      await test.storage.delete(name);
    }
  };
  const each = (numRuns: number, run: (mutate: Mutation) => Promise<void>) =>
    fc.assert(fc.property(mutation, run), { numRuns });

  it('survives any table', () =>
    each(10, async (mutate) => {
      const what = { magic: 'KLT', kind: 'table', id: '' } as const;
      const plain = mutate(Buffer.concat(encodeTable(base.sections)));
      const table = joinPartsAndComputeDigest(
        encryptMetadataObject(test.ring, base.cluster.id, what, [plain]),
      );
      await withSnapshot({ table }, check);
    }));

  it('survives any chunk', () => {
    const payloads: Record<ChunkKind, PayloadSections> = {
      rows: encodeRowsPayload(encodeRawRows(rows)),
      buckets: encodeBucketsPayload([
        {
          name: Buffer.from('meta'),
          sequence: 1n,
          rows: [{ key: Buffer.from('k'), value: Buffer.from('v') }],
        },
      ]),
      blocks: encodeBlocksPayload([{ number: 0, bytes: Buffer.from('file') }]),
    };
    const kinds = fc.constantFrom<ChunkKind>('rows', 'buckets', 'blocks');
    return fc.assert(
      fc.property(kinds, mutation, fc.constantFrom('index', 'values'), async (kind, mutate, section) => {
        const payload = payloads[kind];
        const chunk = await putChunk(base.cluster, kind, { ...payload, [section]: mutate(payload[section]) });
        await withSnapshot({ chunk: { kind, ...chunk } }, check);
        await test.storage.delete(chunkName(base.cluster.id, chunk.digest));
      }),
      { numRuns: 15 },
    );
  });

  it('survives any summary, map and list of needed objects', () => {
    const parts = fc.constantFrom('summary', 'map', 'list', 'record');
    return fc.assert(
      fc.property(parts, mutation, async (part, mutate) => {
        const id = newTimestampedId(new Date());
        const object = mutatedRecord(id, part, mutate);
        await putRaw(snapshotRecordName(base.cluster.id, id), object, check);
      }),
      { numRuns: 20 },
    );
  });

  it('survives any note and any configuration', () =>
    each(8, async (mutate) => {
      const id = newTimestampedId(new Date());
      const note = { format: 1, time: '2026-01-01T00:00:00Z', type: 'damaged', objects: ['00'] };
      const what = { magic: 'KLN', kind: 'note', id } as const;
      const plain = mutate(Buffer.from(JSON.stringify(note)));
      const name = { magic: 'KLG', kind: 'config', id: '00000002' } as const;
      await putRaw(
        `clusters/${base.cluster.id}/config/00000002`,
        encryptMetadataObject(test.ring, base.cluster.id, name, [plain]),
        check,
      );
      await test.storage.put(
        damageNoteName(base.cluster.id, id),
        encryptMetadataObject(test.ring, base.cluster.id, what, [plain]),
      );
      await check();
      await test.storage.delete(damageNoteName(base.cluster.id, id));
    }));

  it('survives arbitrary chunk bytes with a matching digest', () =>
    each(8, async (mutate) => {
      const { digest } = base.map.rowChunks[0]!;
      const sound = await test.storage.get(chunkName(base.cluster.id, digest));
      const changed = mutate(sound);
      // Skip unchanged bytes, or the clean-up below would delete the original chunk.
      if (changed.equals(sound)) return;
      const name = hash('sha256', changed, 'hex');
      await test.storage.put(chunkName(base.cluster.id, name), changed);
      await withSnapshot({ chunk: { kind: 'rows', digest: name, size: changed.length } }, check);
      await test.storage.delete(chunkName(base.cluster.id, name));
    }));

  it('survives any kloset.json', async () => {
    const sound = await test.storage.get(STORE_FILE);
    await each(100, async (mutate) => {
      const changed = mutate(sound);
      if (changed.equals(sound)) return;
      expect(() => decodeStoreFile(changed, 'store')).toThrow(KlosetStoreError);
      await Promise.resolve();
    });
    // These files have invalid fields but a correct checksum.
    for (const [field, value] of [
      ['format', 0],
      ['store', '../../etc'],
      ['created', 5],
      ['suite', null],
    ] as const) {
      const file = { ...(JSON.parse(sound.toString()) as Record<string, unknown>), [field]: value };
      delete file['sha256'];
      const sha256 = hash('sha256', JSON.stringify(file), 'hex');
      const undo = await damageObject(test.folder, STORE_FILE, () =>
        Buffer.from(`${JSON.stringify({ ...file, sha256 })}\n`),
      );
      const result = await checkStore(test, { ring: test.ring }).catch((error: unknown) => {
        if (error instanceof KlosetStoreError || isStorageError(error)) return undefined;
        throw error;
      });
      expect(result?.sound ?? false).toBe(false);
      await undo();
    }
  });

  /** Writes a copy of the intact snapshot's record with one object swapped, and runs `work`. */
  async function withSnapshot(
    changed: { table?: EncryptedObject; chunk?: { kind: ChunkKind; digest: string; size: number } },
    work: () => Promise<void>,
  ): Promise<void> {
    const { cluster, map, summary } = base;
    const id = newTimestampedId(new Date());
    const { table, chunk } = changed;
    const swap = <T extends { digest: string; size: number }>(kind: ChunkKind, object: T): T =>
      chunk?.kind === kind ? { ...object, digest: chunk.digest, size: chunk.size } : object;
    const tables = table === undefined ? map.tables : [{ digest: table.digest, size: table.size }];
    const bucketChunks = map.bucketChunks.map((object) => swap('buckets', object));
    const rowChunks = map.rowChunks.map(({ objectSize, ...object }) => {
      const { size, ...swapped } = swap('rows', { ...object, size: objectSize });
      return { ...swapped, objectSize: size, table: tables[0]!.digest };
    });
    const file = base.summary.attachments[0]!;
    const attached = swap('blocks', {
      digest: file.chunks[0]!,
      size: base.needs.find(({ digest }) => digest === file.chunks[0])!.size,
    });
    const needs: NeededObject[] = [
      ...rowChunks.map(({ digest, objectSize }) => ({ kind: 'chunk' as const, digest, size: objectSize })),
      ...[...bucketChunks, attached].map((object) => ({ kind: 'chunk' as const, ...object })),
      ...tables.map((object) => ({ kind: 'table' as const, ...object })),
    ];
    const attachments = [{ ...file, chunks: [attached.digest] }];
    const record = encryptRecordParts(base.cluster, id, {
      summary: encodeSummary({ ...summary, id, attachments }),
      list: encodeNeeds(needs),
      map: encodeSnapshotMap({ tables, rowChunks, bucketChunks }, needs),
    });
    const name = table && tableName(cluster.id, table.digest);
    if (name !== undefined) await test.storage.put(name, table!.parts);
    await putRaw(snapshotRecordName(cluster.id, id), record, work);
    if (name !== undefined) await test.storage.delete(name);
  }

  function mutatedRecord(id: string, part: string, mutate: Mutation): Uint8Array[] {
    const plain = {
      summary: encodeSummary({ ...base.summary, id }),
      map: encodeSnapshotMap(base.map, base.needs),
      list: encodeNeeds(base.needs),
    };
    if (part === 'summary' || part === 'map' || part === 'list') {
      return encryptRecordParts(base.cluster, id, { ...plain, [part]: mutate(plain[part]) });
    }
    const whole = Buffer.concat(encryptRecordParts(base.cluster, id, plain));
    return appendChecksumTrailer([mutate(whole.subarray(0, -32))]);
  }
});

function encodeNeeds(needs: readonly NeededObject[]): Uint8Array {
  const varint = (value: number): number[] =>
    value < 128 ? [value] : [(value % 128) | 0x80, ...varint(Math.floor(value / 128))];
  return Buffer.concat([
    Buffer.from(varint(needs.length)),
    ...needs.flatMap(({ kind, digest, size }) => [
      Buffer.of(kind === 'chunk' ? 1 : 2),
      Buffer.from(digest, 'hex'),
      Buffer.from(varint(size)),
    ]),
  ]);
}
