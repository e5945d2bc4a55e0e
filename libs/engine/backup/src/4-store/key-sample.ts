/* Describes the live keys of a snapshot from a sample of bounded size. A small database is examined completely. */
import { classifyKey } from '@etcd-kloset/change-log';
import { hashForCensus, type KeyCensus, mergeFolders } from '@etcd-kloset/kloset';
import { createEmptyFields, parseCanonicalKeyValue } from '@etcd-kloset/mvcc';

export interface SampledKey {
  readonly key: Buffer;
  readonly createRevision: number;
  readonly isLeased: boolean;
}

/** What a backup knows about the live keys of its snapshot. */
export interface ExaminedKeys {
  readonly census: KeyCensus;
  /** The sampled keys. Those that are the most likely to last come first. */
  readonly sample: readonly SampledKey[];
  /** The creation revision of the first `kube-system` namespace. Only a full snapshot knows it. */
  readonly systemNamespaceRevision?: number | undefined;
  /** Counts the live keys at an earlier revision that is not compacted. Only a full snapshot can do that. */
  readonly countLiveKeysAt?: ((revision: number) => Promise<KeyCensus>) | undefined;
}

const MAX_SAMPLE_SIZE = 4096;
const MAX_KEY_BYTES = 512;
const MAX_OLDEST_KEYS = 32;
const MAX_NAMESPACES = 100;
const MAX_FOLDERS = 64;
/** Multiples of this number are evenly spread, and never fall into step with a repeating pattern of keys. */
const GOLDEN_RATIO = (Math.sqrt(5) - 1) / 2;

/** An even sample of a sequence of unknown length. */
export class Sample<Item> {
  #entries: { readonly rank: number; readonly item: Item }[] = [];
  #rate = 1;
  #offeredCount = 0;

  offer(read: () => Item): void {
    const rank = (this.#offeredCount++ * GOLDEN_RATIO) % 1;
    if (rank >= this.#rate || this.#entries.push({ rank, item: read() }) <= MAX_SAMPLE_SIZE) return;
    this.#rate /= 2;
    this.#entries = this.#entries.filter((entry) => entry.rank < this.#rate);
  }

  get offeredCount(): number {
    return this.#offeredCount;
  }

  get items(): Item[] {
    return this.#entries.map(({ item }) => item);
  }
}

/** @param keyValue the value of a row, or an entry of a key listing */
export function toSampledKey(keyValue: Uint8Array): SampledKey {
  const fields = createEmptyFields();
  parseCanonicalKeyValue(keyValue, 0, keyValue.length, fields);
  const { keyStart, keyEnd, createRevision, lease } = fields;
  const key = Buffer.from(keyValue.subarray(keyStart, Math.min(keyEnd, keyStart + MAX_KEY_BYTES)));
  return { key, createRevision, isLeased: lease !== 0n };
}

export function examineKeySample(
  keys: readonly SampledKey[],
  { live, uids, hashKey }: Pick<KeyCensus, 'live' | 'uids' | 'hashKey'>,
  kubernetesPrefixes: readonly string[],
): ExaminedKeys {
  const oldestFirst = keys
    .toSorted((a, b) => a.createRevision - b.createRevision || a.key.compare(b.key))
    .map((each) => ({ ...each, ...classifyKey(each.key, kubernetesPrefixes) }));
  const { durable = [], transient = [] } = Object.groupBy(oldestFirst, ({ isLeased, isRoutine }) =>
    isLeased || isRoutine ? 'transient' : 'durable',
  );
  const keysPerSample = live > keys.length ? live / keys.length : undefined;
  const scale = (count: number): number => Math.round(count * (keysPerSample ?? 1));
  const estimateByName = (names: readonly string[]): [string, number][] =>
    countByName(names).map(([name, count]) => [name, scale(count)]);
  const namespaces = durable.flatMap(({ folder, namespace = '' }) => (folder === undefined ? namespace : []));
  const largestNamespaces = new Map(countByName(namespaces).slice(0, MAX_NAMESPACES));
  const folders = durable.flatMap(({ folder }) => folder ?? []);
  const mergedFolders = mergeFolders(folders, MAX_FOLDERS);
  return {
    sample: [...durable, ...transient],
    census: {
      live,
      durable: scale(durable.length),
      keysPerSample,
      namespaces: estimateByName(namespaces.map((name) => (largestNamespaces.has(name) ? name : ''))),
      folders: estimateByName(folders.map((name) => mergedFolders.get(name)!)),
      oldest: (durable.length > 0 ? durable : transient)
        .slice(0, MAX_OLDEST_KEYS)
        .map(({ key, createRevision }) => [hashKeyName(hashKey, key), createRevision]),
      uids,
      hashKey,
    },
  };
}

function hashKeyName(hashKey: string, key: Buffer): string {
  return hashForCensus(hashKey, key.toString('hex'));
}

/** @returns the most common name first */
function countByName(names: readonly string[]): [string, number][] {
  const counts = new Map<string, number>();
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
  return [...counts].sort(([, a], [, b]) => b - a);
}
