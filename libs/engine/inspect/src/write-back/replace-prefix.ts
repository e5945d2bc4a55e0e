import { open } from 'node:fs/promises';
import { BoltFile, createCachedFileSource } from '@etcd-kloset/bbolt';
import { connectEtcd, type EtcdConnection } from '@etcd-kloset/etcd';
import { type OpenedSnapshot, SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { parseLeaseTtls } from '@etcd-kloset/restore';
import { type KeyView, decodeLatin1 } from '../keys/key-view.ts';
import { viewCluster } from '../keys/view-cluster.ts';
import { viewFile } from '../keys/view-file.ts';
import { viewSnapshot } from '../keys/view-snapshot.ts';
import { type KeyPair, findSelectedKeysInBothViews, planWriteBack } from './plan-write-back.ts';
import { withShortTtlsForMissingLeases, writeBack } from './write-back.ts';

interface ReplaceOptions {
  /** Only finds the differences. */
  readonly dryRun?: boolean;
  readonly signal?: AbortSignal | undefined;
}

interface Replaced {
  /** The keys that were created, overwritten or deleted. */
  readonly written: readonly KeyPair[];
  /** The keys that still differed when the cluster was read again. Another client wrote them, or they are too large. */
  readonly differing: readonly KeyPair[];
}

/**
 * Makes the keys with a prefix in a live cluster equal to those in a snapshot file, with their leases, and compares them again.
 * It touches no other key, and can be repeated after an interruption.
 *
 * @param file undefined deletes all keys with the prefix
 * @throws EtcdError; SnapshotOperationError `import.damaged`, and what `viewFile` throws
 */
export async function replaceLiveKeysUnderPrefix(
  file: string | undefined,
  connection: EtcdConnection,
  prefix: Uint8Array,
  { dryRun = false, signal }: ReplaceOptions = {},
): Promise<Replaced> {
  const snapshotView =
    file === undefined
      ? NO_KEYS
      : await viewFile(file, { signal, needsChecksum: true, warn: refuseCorruptFile });
  try {
    const differences = await findDifferences(snapshotView, connection, prefix, signal);
    if (dryRun) return { written: differences, differing: [] };
    const leaseTtls = withShortTtlsForMissingLeases(
      file === undefined ? new Map() : await readLeaseTtls(file),
      differences,
    );
    const client = await connectEtcd(connection);
    try {
      await writeBack(client, snapshotView, differences, {
        leases: leaseTtls,
        onOutcome: () => undefined,
        signal,
      });
    } finally {
      client.close();
    }
    const remainingDifferences = await findDifferences(snapshotView, connection, prefix, signal);
    // A key whose lease has expired in the meantime is rightly missing.
    return {
      written: differences,
      differing: remainingDifferences.filter(
        ({ backupEntry, liveEntry }) => liveEntry !== undefined || backupEntry?.lease === 0n,
      ),
    };
  } finally {
    await snapshotView.close();
  }
}

/** How many keys a replacement creates, overwrites and deletes. */
export interface PrefixChanges {
  readonly created: number;
  readonly overwritten: number;
  readonly deleted: number;
}

export function countChanges(differences: readonly KeyPair[]): PrefixChanges {
  const createdCount = differences.filter(({ liveEntry }) => liveEntry === undefined).length;
  const deletedCount = differences.filter(({ backupEntry }) => backupEntry === undefined).length;
  return {
    created: createdCount,
    overwritten: differences.length - createdCount - deletedCount,
    deleted: deletedCount,
  };
}

/** Counts what {@link replaceLiveKeysUnderPrefix} would change now, for a snapshot in a store. */
export async function countPrefixChanges(
  snapshot: OpenedSnapshot,
  connection: EtcdConnection,
  prefix: Uint8Array,
  signal?: AbortSignal,
): Promise<PrefixChanges> {
  const snapshotView = await viewSnapshot(snapshot, { signal });
  try {
    return countChanges(await findDifferences(snapshotView, connection, prefix, signal));
  } finally {
    await snapshotView.close();
  }
}

async function findDifferences(
  snapshotView: KeyView,
  connection: EtcdConnection,
  prefix: Uint8Array,
  signal: AbortSignal | undefined,
): Promise<readonly KeyPair[]> {
  const liveView = await viewCluster(connection, { signal });
  try {
    const backupAndLiveEntryPairs = await findSelectedKeysInBothViews(
      snapshotView,
      liveView,
      [{ key: prefix, isPrefix: true }],
      signal,
    );
    const planOptions = { overwrite: true, deleteExtra: true, restoresLeased: () => true, signal };
    return (await planWriteBack(snapshotView, liveView, backupAndLiveEntryPairs, planOptions)).writes;
  } finally {
    await liveView.close();
  }
}

async function readLeaseTtls(file: string): Promise<ReadonlyMap<bigint, number>> {
  await using handle = await open(file);
  for (const bucket of BoltFile.open(
    createCachedFileSource(handle.fd, (await handle.stat()).size),
  ).buckets()) {
    if (decodeLatin1(bucket.name) !== 'lease') continue;
    return parseLeaseTtls(
      Array.from(bucket.rows(), ({ key, value }) => ({ key: Buffer.from(key), value: Buffer.from(value) })),
    );
  }
  return new Map();
}

function refuseCorruptFile(reason: string): never {
  throw new SnapshotOperationError('import.damaged', reason, { advice: 'Download the file again.' });
}

const NO_KEYS: KeyView = {
  title: 'an empty database',
  revision: 1,
  compactRevision: 0,
  kubernetesPrefixes: [],
  entries: () => ReadableStream.from([]),
  readValues: () => Promise.resolve(),
  listKeyVersions: () => Promise.resolve([]),
  close: () => Promise.resolve(),
};
