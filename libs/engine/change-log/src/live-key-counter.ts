import { type EtcdClient, EtcdError, type WatchedRevision } from '@etcd-kloset/etcd';
import {
  createEmptyFields,
  findUserKey,
  parseCanonicalKeyValue,
  type RevisionRow,
  TOMBSTONE_KEY_SIZE,
} from '@etcd-kloset/mvcc';
import { startsWith } from '@etcd-kloset/snapshot-io';

/** A number is absent if it is unknown. */
interface LiveCounts {
  readonly liveKeys?: number | undefined;
  readonly liveNodes?: number | undefined;
}

/** Takes the revisions of a watch in order, and returns the counts after each. */
type LiveKeyCounter = (revision: WatchedRevision) => LiveCounts;

/** Where Kubernetes and OpenShift keep their Nodes. */
const NODE_FOLDERS = ['/registry/minions/', '/kubernetes.io/minions/'];
const NODE_PREFIXES = NODE_FOLDERS.map((folder) => Buffer.from(folder));

/** Asks etcd once for its numbers of keys and Nodes. The watch then shows every creation and deletion. It never fails because of etcd. */
export async function startLiveKeyCounter(
  client: Pick<EtcdClient, 'countKeys'>,
  firstWatchedRevision: bigint,
): Promise<LiveKeyCounter> {
  // A watch can begin at the compacted revision, and the revision before it cannot be read then.
  for (const revision of [firstWatchedRevision - 1n, firstWatchedRevision].filter((each) => each > 0n)) {
    try {
      const [keyCount, ...nodeCounts] = await Promise.all([
        client.countKeys(revision),
        ...NODE_FOLDERS.map((folder) =>
          client.countKeys(revision, {
            key: Buffer.from(folder),
            rangeEnd: Buffer.from(folder.replace(/\/$/, '0')),
          }),
        ),
      ]);
      return countFrom(
        revision,
        keyCount,
        nodeCounts.reduce((sum, count) => sum + count),
      );
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      if (error.code !== 'etcd.compacted') break;
    }
  }
  return () => ({});
}

function countFrom(
  countedRevision: bigint,
  initialKeyCount: number,
  initialNodeCount: number,
): LiveKeyCounter {
  const fields = createEmptyFields();
  const keyBounds = { keyStart: 0, keyEnd: 0 };
  let [keyCount, nodeCount] = [initialKeyCount, initialNodeCount];
  /** A row with unknown fields, from a newer etcd, may be a creation or an update. */
  const getCountChange = ({ key, value }: RevisionRow): number => {
    if (key.length === TOMBSTONE_KEY_SIZE) return -1;
    return parseCanonicalKeyValue(value, 0, value.length, fields) ? Number(fields.version === 1) : NaN;
  };
  return ({ revision, rows }) => {
    for (const row of revision > countedRevision ? rows : []) {
      const change = getCountChange(row);
      if (change === 0) continue;
      keyCount += change;
      findUserKey(row.value, 0, row.value.length, keyBounds);
      if (NODE_PREFIXES.some((prefix) => startsWith(row.value, keyBounds.keyStart, keyBounds.keyEnd, prefix)))
        nodeCount += change;
    }
    return {
      liveKeys: keyCount >= 0 ? keyCount : undefined,
      liveNodes: nodeCount >= 0 ? nodeCount : undefined,
    };
  };
}
