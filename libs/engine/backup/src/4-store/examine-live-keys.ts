/* Counts the live keys of a whole database from its row metadata. It reads only a sample of the rows, and the `kube-system` namespaces. */
import { hashForCensus } from '@etcd-kloset/kloset';
import {
  createKeyHasher,
  findNewestLiveRows,
  KEY_HIGH,
  KEY_LOW,
  LENGTH,
  LOCATION,
  type PositionSet,
  readFully,
  REVISION_KEY_SIZE,
  ROW_F64,
  ROW_U32,
  type RowSequence,
} from '@etcd-kloset/mvcc';
import {
  createEventLoopYielder,
  type DecodedFile,
  listKubernetesKeyPrefixes,
  runWithYields,
} from '@etcd-kloset/snapshot-io';
import { type ExaminedKeys, examineKeySample, Sample, toSampledKey } from './key-sample.ts';

/** The key of the namespace `kube-system`, after an API server's prefix. */
export const SYSTEM_NAMESPACE_KEY = 'namespaces/kube-system';
/** `metadata.uid` in protobuf (field 5, 36 bytes) or in JSON. It precedes the labels, annotations and owners. */
const UID = /(?:\*\$|"uid":")([0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12})/;

interface RowLocation {
  readonly offset: number;
  readonly length: number;
}

interface ExamineOptions {
  readonly file: DecodedFile;
  readonly rows: RowSequence;
  /** The rows that are the current version of a live key. */
  readonly newest: PositionSet;
  readonly spool: number;
  readonly hashKey: string;
  readonly signal: AbortSignal | undefined;
}

export async function examineLiveKeys(options: ExamineOptions): Promise<ExaminedKeys> {
  const { file, rows, spool, hashKey, signal } = options;
  const { sample, systemNamespaces } = await locateLiveRows(options);
  let buffer = Buffer.alloc(0);
  const readValue = ({ offset, length }: RowLocation): Buffer => {
    if (buffer.length < length) buffer = Buffer.allocUnsafe(2 * length);
    readFully(spool, buffer.subarray(0, length), offset);
    return buffer.subarray(REVISION_KEY_SIZE, length);
  };
  const uids = systemNamespaces
    .flatMap((row) => UID.exec(readValue(row).toString('latin1'))?.[1] ?? [])
    .map((uid) => hashForCensus(hashKey, uid));
  const keys = sample.items.map((row) => toSampledKey(readValue(row)));
  return {
    ...examineKeySample(keys, { live: sample.offeredCount, uids, hashKey }, listKubernetesKeyPrefixes(file)),
    systemNamespaceRevision:
      systemNamespaces[0] && toSampledKey(readValue(systemNamespaces[0])).createRevision,
    async countLiveKeysAt(revision) {
      const newest = await runWithYields(findNewestLiveRows(rows, revision), signal);
      return (await examineLiveKeys({ ...options, newest })).census;
    },
  };
}

async function locateLiveRows({
  file,
  rows,
  newest,
  signal,
}: ExamineOptions): Promise<{ sample: Sample<RowLocation>; systemNamespaces: RowLocation[] }> {
  const hasher = createKeyHasher(file.keyHashSeed);
  const systemNamespaceHashes = new Map(
    listKubernetesKeyPrefixes(file).map((prefix) => {
      const key = Buffer.from(prefix + SYSTEM_NAMESPACE_KEY);
      hasher.hash(key, 0, key.length);
      return [hasher.low, hasher.high];
    }),
  );
  const sample = new Sample<RowLocation>();
  const systemNamespaces: RowLocation[] = [];
  const yieldIfDue = createEventLoopYielder(signal);
  let position = 0;
  for (const { f64, u32, count } of rows.batches()) {
    await yieldIfDue();
    let row = 0;
    const locate = (): RowLocation => ({
      offset: f64[row * ROW_F64 + LOCATION]!,
      length: u32[row * ROW_U32 + LENGTH]!,
    });
    for (; row < count; row++, position++) {
      // A revision bump leaves a row without a key.
      if (!newest.has(position) || u32[row * ROW_U32 + LENGTH] === REVISION_KEY_SIZE) continue;
      sample.offer(locate);
      if (systemNamespaceHashes.get(u32[row * ROW_U32 + KEY_LOW]!) === u32[row * ROW_U32 + KEY_HIGH])
        systemNamespaces.push(locate());
    }
  }
  return { sample, systemNamespaces };
}
