import { readSync } from 'node:fs';
import { type DatabaseUsage } from '@etcd-kloset/kloset';
import {
  FLAG_TOMBSTONE,
  FLAGS,
  findUserKey,
  LENGTH,
  LOCATION,
  REVISION_KEY_SIZE,
  ROW_F64,
  ROW_U32,
  type RowSequence,
  TOMBSTONE_KEY_SIZE,
} from '@etcd-kloset/mvcc';

/** With this many samples, a share is accurate to about one percent of the database. */
const SAMPLES = 4000;
const LISTED_PREFIXES = 3;
const KEY_BYTES = 1024;
const OTHER_KEYS = 'other keys';

/**
 * Estimates which key prefixes fill a database, with their old versions. It reads the rows at evenly spaced byte positions.
 *
 * @param spoolFd the file that contains the rows
 * @param kubernetesPrefixes the key prefixes of the API servers, each with a slash at both ends
 */
export function estimateLargestPrefixes(
  rows: RowSequence,
  spoolFd: number,
  kubernetesPrefixes: readonly string[],
): NonNullable<DatabaseUsage['largestPrefixes']> {
  let totalBytes = 0;
  for (const { count: batchRowCount, u32: rowFieldsU32 } of rows.batches())
    for (let rowIndex = 0; rowIndex < batchRowCount; rowIndex++)
      totalBytes += rowFieldsU32[rowIndex * ROW_U32 + LENGTH]!;
  const bytesPerSample = Math.ceil(totalBytes / SAMPLES);
  const bytesByPrefix = new Map<string, number>();
  const rowHeadBuffer = Buffer.alloc(KEY_BYTES);
  const keyBounds = { keyStart: 0, keyEnd: 0 };
  let cumulativeRowBytes = 0;
  for (const { count: batchRowCount, u32: rowFieldsU32, f64: rowFieldsF64 } of rows.batches())
    for (let rowIndex = 0; rowIndex < batchRowCount; rowIndex++) {
      const length = rowFieldsU32[rowIndex * ROW_U32 + LENGTH]!;
      const samplesInRow =
        Math.floor((cumulativeRowBytes + length) / bytesPerSample) -
        Math.floor(cumulativeRowBytes / bytesPerSample);
      cumulativeRowBytes += length;
      if (samplesInRow === 0) continue;
      const bytesRead = readSync(
        spoolFd,
        rowHeadBuffer,
        0,
        Math.min(length, KEY_BYTES),
        rowFieldsF64[rowIndex * ROW_F64 + LOCATION]!,
      );
      const valueOffset =
        rowFieldsU32[rowIndex * ROW_U32 + FLAGS]! & FLAG_TOMBSTONE ? TOMBSTONE_KEY_SIZE : REVISION_KEY_SIZE;
      const key = findUserKey(rowHeadBuffer, valueOffset, bytesRead, keyBounds)
        ? rowHeadBuffer.toString('latin1', keyBounds.keyStart, keyBounds.keyEnd)
        : '';
      const prefix = truncateKeyToReportedPrefix(key, kubernetesPrefixes);
      bytesByPrefix.set(prefix, (bytesByPrefix.get(prefix) ?? 0) + samplesInRow * bytesPerSample);
    }
  return Array.from(bytesByPrefix, ([prefix, bytes]) => ({ prefix, bytes }))
    .sort((a, b) => b.bytes - a.bytes)
    .slice(0, LISTED_PREFIXES);
}

/**
 * Anyone with a writer key can read the reported prefix, so it ends after the Kubernetes resource type, or else after
 * the first path component.
 */
function truncateKeyToReportedPrefix(key: string, kubernetesPrefixes: readonly string[]): string {
  const kubernetesPrefix = kubernetesPrefixes.findLast((prefix) => key.startsWith(prefix));
  if (kubernetesPrefix === undefined) return /^\/?[\w.-]{1,63}\//.exec(key)?.[0] ?? OTHER_KEYS;
  const resource = /^(?:[\w-]+\.[\w.-]{1,253}\/)?[\w-]{1,63}\//.exec(key.slice(kubernetesPrefix.length))?.[0];
  return kubernetesPrefix + (resource ?? '');
}
