import { hash } from 'node:crypto';
import { addEpoch, createMasterBundle, createOwnerRing } from '../keys/master-bundle.ts';
import { createCredentialRing, issueMaintenanceCredential } from '../keys/credential.ts';
import { type NeededObject, type SnapshotMap } from '../format/snapshot-map.ts';
import { appendChecksumTrailer } from '../crypto/digests.ts';
import { captureErrorCode } from '../spec-support/malformed-bytes.ts';
import { sampleSummary } from '../spec-support/sample-summary.ts';
import { decryptSnapshotMap, decryptSummary, parseSnapshotRecord, encryptRecord } from './snapshot-record.ts';

const bundle = createMasterBundle();
const ring = createOwnerRing(bundle);
const cluster = ring.getClusterId('prod');
const summary = sampleSummary();
const digest = (text: string): string => hash('sha256', text, 'hex');
const needs: NeededObject[] = [
  { kind: 'chunk', digest: digest('rows'), size: 100 },
  { kind: 'chunk', digest: digest('buckets'), size: 2 ** 40 },
  { kind: 'table', digest: digest('table'), size: 7 },
];
const map: SnapshotMap = {
  tables: [{ digest: digest('table'), size: 7 }],
  rowChunks: [
    {
      digest: digest('rows'),
      objectSize: 100,
      table: digest('table'),
      section: 0,
      rows: 3,
      plainBytes: 90,
      firstMain: 2,
      firstSub: 0,
      live: Uint8Array.of(0b101),
    },
  ],
  bucketChunks: [{ digest: digest('buckets'), size: 2 ** 40 }],
};
const encrypt = (by = ring): Buffer => Buffer.concat(encryptRecord(by, cluster, summary, map, needs));
const object = encrypt();

function opened(bytes: Uint8Array, id = summary.id, by = ring, where = cluster) {
  const record = parseSnapshotRecord(bytes, 'x');
  return {
    record,
    summary: decryptSummary(by, where, id, record, 'x'),
    map: decryptSnapshotMap(by, where, id, record, 'x'),
  };
}

/** Splits a record into its consecutive parts. */
function splitRecord(bytes: Buffer): { head: Buffer; summary: Buffer; map: Buffer; list: Buffer } {
  const sizes = [9, 13, 17].map((at) => bytes.readUInt32LE(at));
  const [s, m, l] = sizes as [number, number, number];
  const at = 21;
  return {
    head: bytes.subarray(0, at),
    summary: bytes.subarray(at, at + s),
    map: bytes.subarray(at + s, at + s + m),
    list: bytes.subarray(at + s + m, at + s + m + l),
  };
}

describe('a snapshot record', () => {
  it('round-trips its summary and map, and lists its needed objects unencrypted', () => {
    const { record, ...encryptedParts } = opened(object);
    expect(encryptedParts.summary).toEqual(summary);
    const [chunk] = encryptedParts.map.rowChunks;
    expect({ ...chunk, live: Uint8Array.from(chunk!.live!) }).toEqual(map.rowChunks[0]);
    expect(encryptedParts.map).toMatchObject({ tables: map.tables, bucketChunks: map.bucketChunks });
    expect(record).toMatchObject({ epoch: 1, neededObjects: needs });
    const parts = splitRecord(object);
    expect(parts.list[0]).toBe(3);
    expect(parts.list.indexOf(Buffer.from(digest('table'), 'hex'))).toBeGreaterThan(0);
    expect(object.length).toBe(Buffer.concat(Object.values(parts)).length + 32);
    for (const secret of ['prod', summary.id, 'proven']) expect(object.includes(secret)).toBe(false);
  });

  it('can be decrypted with a maintenance key, and by the owner after a rotation', () => {
    for (const by of [
      createCredentialRing(issueMaintenanceCredential(bundle)),
      createOwnerRing(addEpoch(bundle)),
    ])
      expect(opened(object, summary.id, by).summary).toEqual(summary);
  });

  it('cannot be decrypted under another id, in another cluster, or with another store’s key', async () => {
    const renamed = summary.id.replace(/.$/, '0');
    expect(await captureErrorCode(() => opened(object, renamed))).toBe('seal.does-not-open');
    const record = parseSnapshotRecord(object, 'x');
    expect(await captureErrorCode(() => decryptSnapshotMap(ring, cluster, renamed, record, 'x'))).toBe(
      'seal.does-not-open',
    );
    const elsewhere = ring.getClusterId('test');
    expect(await captureErrorCode(() => opened(object, summary.id, ring, elsewhere))).toBe(
      'seal.does-not-open',
    );
    expect(await captureErrorCode(() => decryptSnapshotMap(ring, elsewhere, summary.id, record, 'x'))).toBe(
      'seal.does-not-open',
    );
    const stranger = createOwnerRing(createMasterBundle());
    expect(await captureErrorCode(() => opened(object, summary.id, stranger))).toBe('seal.does-not-open');
  });

  it('is rejected after any bit flip', async () => {
    for (let bit = 0; bit < object.length * 8; bit += 5) {
      const altered = Buffer.from(object);
      altered[bit >> 3]! ^= 1 << (bit & 7);
      const code = await captureErrorCode(() => opened(altered));
      expect(
        bit < 40 ? ['object.malformed', 'store.newer-format', 'object.rotten'] : ['object.rotten'],
      ).toContain(code);
    }
  });

  it('is rejected if it is truncated anywhere', async () => {
    for (let length = 0; length < object.length; length++)
      expect(['object.malformed', 'object.rotten']).toContain(
        await captureErrorCode(() => parseSnapshotRecord(object.subarray(0, length), 'x')),
      );
  });

  it('detects a changed list of needed objects even if the trailer was recomputed', async () => {
    const { head, summary: encryptedSummary, map: encryptedMap, list } = splitRecord(object);
    const shorter = Buffer.from(list);
    // The size of the last object.
    shorter[shorter.length - 1] = 8;
    const forged = Buffer.concat(appendChecksumTrailer([head, encryptedSummary, encryptedMap, shorter]));
    const record = parseSnapshotRecord(forged, 'x');
    expect(record.neededObjects.at(-1)).toMatchObject({ size: 8 });
    expect(await captureErrorCode(() => decryptSnapshotMap(ring, cluster, summary.id, record, 'x'))).toBe(
      'seal.does-not-open',
    );
  });

  it('cannot be decrypted with its summary and map swapped', async () => {
    const { head, summary: encryptedSummary, map: encryptedMap, list } = splitRecord(object);
    const swapped = Buffer.from(head);
    swapped.writeUInt32LE(encryptedMap.length, 9);
    swapped.writeUInt32LE(encryptedSummary.length, 13);
    const forged = Buffer.concat(appendChecksumTrailer([swapped, encryptedMap, encryptedSummary, list]));
    expect(await captureErrorCode(() => opened(forged))).toBe('seal.does-not-open');
  });

  it.each([
    ['an object of an unknown kind', (list: Buffer) => (list[1] = 3)],
    ['a count that is too high', (list: Buffer) => (list[0] = 4)],
    ['a count that is too low', (list: Buffer) => (list[0] = 2)],
  ])('is malformed when its list has %s', async (_, change) => {
    const { head, summary: encryptedSummary, map: encryptedMap, list } = splitRecord(object);
    const changed = Buffer.from(list);
    change(changed);
    const forged = Buffer.concat(appendChecksumTrailer([head, encryptedSummary, encryptedMap, changed]));
    expect(await captureErrorCode(() => parseSnapshotRecord(forged, 'x'))).toBe('object.malformed');
  });

  it.each([9, 13, 17])('is rejected if the size at byte %d is wrong', async (at) => {
    for (const size of [0, object.readUInt32LE(at) - 1, object.readUInt32LE(at) + 1, 2 ** 32 - 1]) {
      const body = Buffer.from(object.subarray(0, -32));
      body.writeUInt32LE(size, at);
      expect(['object.malformed', 'seal.does-not-open']).toContain(
        await captureErrorCode(() => opened(Buffer.concat(appendChecksumTrailer([body])))),
      );
    }
  });

  it('reports a newer format before it checks the trailer', async () => {
    const newer = Buffer.from(object);
    newer[3] = 2;
    expect(await captureErrorCode(() => parseSnapshotRecord(newer, 'x'))).toBe('store.newer-format');
  });
});
