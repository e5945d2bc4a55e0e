import { crc32c } from '@etcd-kloset/mvcc';
import { type Analysis, type DecodedFile } from '../scan/scan-result.ts';
import { type Row, readAllBucketsAndRows, type Write } from './etcd-file.ts';
import { listScannedRows } from './scanned-file.ts';

/** A pseudo-random generator with a fixed seed. */
export function createFixedRandom(): () => number {
  let state = 7;
  return () => (state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0) / 2 ** 32;
}

/** Generates writes with values of up to `maxValueBytes` bytes. Some are deletions, and some share a transaction. */
export function generateWrites(count: number, maxValueBytes: number): Write[] {
  const random = createFixedRandom();
  let main = 1;
  let sub = 0;
  return Array.from({ length: count }, (_, i): Write => {
    if (random() < 0.2 && i > 0) sub++;
    else [main, sub] = [main + 1 + Math.floor(random() * 3), 0];
    const key = `/registry/pods/default/web-${Math.floor(random() * 40)}`;
    const valueSizeBytes = Math.floor(random() ** 3 * maxValueBytes);
    return {
      main,
      sub,
      key,
      value: random() < 0.1 ? undefined : Buffer.alloc(valueSizeBytes, i),
      lease: random() < 0.2 ? 77n : 0n,
    };
  });
}

export function requireDecoded(analysis: Analysis): DecodedFile {
  if (!analysis.decoded) throw new Error(analysis.reason);
  return analysis;
}

/** Asserts that a scan found the same as a plain tree walk of the same bytes. */
export function expectMatchesPlainWalk(analysis: Analysis, file: Uint8Array): void {
  const decodedFile = requireDecoded(analysis);
  const walkedBuckets = readAllBucketsAndRows(file);
  const keyBucket = walkedBuckets.find(({ name }) => name === 'key')!;
  const scannedRows = listScannedRows(decodedFile, file);
  expect(scannedRows.length).toBe(keyBucket.rows.length);
  const firstMismatchIndex = scannedRows.findIndex(
    ({ bytes }, i) => !bytes.equals(Buffer.concat(keyBucket.rows[i]!)),
  );
  expect(firstMismatchIndex).toBe(-1);
  expect(
    decodedFile.others.map(({ name, sequence, rows: bucketRows }) => [
      Buffer.from(name).toString('latin1'),
      sequence,
      bucketRows.map(({ key: k, value }) => [Buffer.from(k), Buffer.from(value)]),
    ]),
  ).toEqual(
    walkedBuckets
      .filter(({ name }) => name !== 'key')
      .map(({ name, sequence, rows: bucketRows }) => [name, sequence, bucketRows]),
  );
  const sumRowBytes = (bucketRows: readonly Row[]): number =>
    bucketRows.reduce((sum, [k, v]) => sum + k.length + v.length, 0);
  expect(decodedFile.buckets).toEqual(
    walkedBuckets.map(({ name, sequence, rows: bucketRows }) => ({
      name,
      sequence,
      rows: bucketRows.length,
      bytes: sumRowBytes(bucketRows),
    })),
  );
  const statusHashInput = walkedBuckets.flatMap(({ name, rows: bucketRows }) => [
    Buffer.from(name, 'latin1'),
    ...bucketRows.flat(),
  ]);
  expect(decodedFile.statusHash).toBe(crc32c(Buffer.concat(statusHashInput)));
}
