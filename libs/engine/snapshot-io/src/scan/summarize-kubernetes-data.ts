import { type ByteSource } from '@etcd-kloset/bbolt';
import {
  CRC,
  crc32c,
  FLAG_BITS,
  FLAG_TOMBSTONE,
  FLAGS,
  LENGTH,
  LOCATION,
  ROW_F64,
  ROW_U32,
  type RowSequence,
} from '@etcd-kloset/mvcc';
import { corruptSpoolError } from '../errors.ts';
import { type KubernetesFindings } from './scan-result.ts';
import { type RowDigester } from './page-scanner.ts';

/**
 * Summarises the Kubernetes data in a database: its key prefixes, its row count and its encrypted values.
 *
 * @param rowCountsByClass the number of rows in each class
 * @param source the file that contains the rows
 */
export function summarizeKubernetesData(
  rowCountsByClass: Uint32Array,
  rows: RowSequence,
  digester: RowDigester,
  source: ByteSource,
): KubernetesFindings | undefined {
  const { kubernetesClassifier } = digester;
  const areAllClassesFinal = rowCountsByClass.every(
    (count, classNumber) => count === 0 || !kubernetesClassifier.needsReclassification(classNumber),
  );
  const finalRowCountsByClass = areAllClassesFinal
    ? rowCountsByClass
    : reclassifyRows(rowCountsByClass, rows, digester, source);
  let kubernetesRowCount = 0;
  const prefixes = new Set<string>();
  const usageByEncryptionKey = new Map<
    string,
    { provider: string; key: string; resources: string[]; values: number }
  >();
  for (const [classNumber, count] of finalRowCountsByClass.entries()) {
    const rowClass = kubernetesClassifier.classes[classNumber]!;
    if (rowClass.prefix === undefined || count === 0) continue;
    kubernetesRowCount += count;
    prefixes.add(rowClass.prefix === '/' ? '/' : rowClass.prefix.slice(0, -1));
    if (rowClass.encryption === undefined) continue;
    const { provider, key: encryptionKeyName, resource } = rowClass.encryption;
    const id = JSON.stringify([provider, encryptionKeyName]);
    const encryptionKeyUsage = usageByEncryptionKey.get(id) ?? {
      provider,
      key: encryptionKeyName,
      resources: [],
      values: 0,
    };
    usageByEncryptionKey.set(id, encryptionKeyUsage);
    encryptionKeyUsage.values += count;
    if (!encryptionKeyUsage.resources.includes(resource)) encryptionKeyUsage.resources.push(resource);
  }
  if (kubernetesRowCount === 0) return undefined;
  return {
    keys: kubernetesRowCount,
    prefixes: [...prefixes].sort(),
    encrypted: [...usageByEncryptionKey.values()],
  };
}

/**
 * Reclassifies the rows that were scanned before their API server's prefix was discovered. These are
 * tombstones and values without a recognisable type. They are few, because nearly every Kubernetes value
 * reveals its prefix.
 */
function reclassifyRows(
  rowCountsByClass: Uint32Array,
  rows: RowSequence,
  digester: RowDigester,
  source: ByteSource,
): readonly number[] {
  const { kubernetesClassifier } = digester;
  const finalRowCountsByClass = Array.from(rowCountsByClass);
  for (const { f64, u32, count } of rows.batches()) {
    for (let i = 0; i < count; i++) {
      const flags = u32[i * ROW_U32 + FLAGS]!;
      const previousClass = flags >>> FLAG_BITS;
      if (!kubernetesClassifier.needsReclassification(previousClass)) continue;
      const row = source.read(f64[i * ROW_F64 + LOCATION]!, u32[i * ROW_U32 + LENGTH]!);
      if (crc32c(row) !== u32[i * ROW_U32 + CRC]!) throw corruptSpoolError();
      const newClass = digester.reclassify(row, (flags & FLAG_TOMBSTONE) !== 0);
      finalRowCountsByClass[previousClass]!--;
      finalRowCountsByClass[newClass] = (finalRowCountsByClass[newClass] ?? 0) + 1;
    }
  }
  return finalRowCountsByClass;
}
