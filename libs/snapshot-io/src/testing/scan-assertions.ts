import { crc32c } from '@etcd-kloset/mvcc';
import { type Analysis, type DecodedFile } from '../scan/scan-result.ts';
import { type Row, walkBuckets, type Write } from './etcd-file.ts';
import { listScannedRows } from './scanned-file.ts';

/** A pseudo-random generator with a fixed seed. */
export function createFixedRandom(): () => number {
  let state = 7;
  return () => (state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0) / 2 ** 32;
}

/** Generates writes with values of up to `most` bytes. Some are deletions, and some share a transaction. */
export function generateWrites(count: number, most: number): Write[] {
  const next = createFixedRandom();
  let main = 1;
  let sub = 0;
  return Array.from({ length: count }, (_, i): Write => {
    if (next() < 0.2 && i > 0) sub++;
    else [main, sub] = [main + 1 + Math.floor(next() * 3), 0];
    const key = `/registry/pods/default/web-${Math.floor(next() * 40)}`;
    const size = Math.floor(next() ** 3 * most);
    return {
      main,
      sub,
      key,
      value: next() < 0.1 ? undefined : Buffer.alloc(size, i),
      lease: next() < 0.2 ? 77n : 0n,
    };
  });
}

export function requireDecoded(analysis: Analysis): DecodedFile {
  if (!analysis.decoded) throw new Error(analysis.reason);
  return analysis;
}

/** Asserts that a scan found the same as a plain tree walk of the same bytes. */
export function expectMatchesPlainWalk(analysis: Analysis, file: Uint8Array): void {
  const found = requireDecoded(analysis);
  const buckets = walkBuckets(file);
  const key = buckets.find(({ name }) => name === 'key')!;
  const rows = listScannedRows(found, file);
  expect(rows.length).toBe(key.rows.length);
  const differs = rows.findIndex(({ bytes }, i) => !bytes.equals(Buffer.concat(key.rows[i]!)));
  expect(differs).toBe(-1);
  expect(
    found.others.map(({ name, sequence, rows: all }) => [
      Buffer.from(name).toString('latin1'),
      sequence,
      all.map(({ key: k, value }) => [Buffer.from(k), Buffer.from(value)]),
    ]),
  ).toEqual(
    buckets
      .filter(({ name }) => name !== 'key')
      .map(({ name, sequence, rows: all }) => [name, sequence, all]),
  );
  const sizeOf = (all: readonly Row[]): number => all.reduce((sum, [k, v]) => sum + k.length + v.length, 0);
  expect(found.buckets).toEqual(
    buckets.map(({ name, sequence, rows: all }) => ({
      name,
      sequence,
      rows: all.length,
      bytes: sizeOf(all),
    })),
  );
  const hashed = buckets.flatMap(({ name, rows: all }) => [Buffer.from(name, 'latin1'), ...all.flat()]);
  expect(found.statusHash).toBe(crc32c(Buffer.concat(hashed)));
}
