/**
 * Reads a maliciously filled store in a separate process, so that a test can limit its memory:
 *
 *   node hostile-reads-main.ts ROOT CREDENTIAL WHAT
 *
 * `WHAT` is a comma-separated list of keys of {@link READS}. The results are printed to standard output as JSON.
 */

import { isKlosetError } from '@etcd-kloset/errors';
import { type ObjectInfo, openStorage, type Storage } from '@etcd-kloset/storage';
import { checkStore } from '../check/check-store.ts';
import { type CheckResult } from '../check/check-types.ts';
import { type KeyRing } from '../keys/key-ring.ts';
import { createOwnerRing } from '../keys/master-bundle.ts';
import {
  type Cluster,
  clusterById,
  clusterByName,
  listClusterObjects,
  readSnapshot,
  readSummary,
  readTable,
} from '../cluster/cluster-folder.ts';
import { listClusterIds, listClusters } from '../cluster/cluster-config.ts';
import { decryptMasterKeysAsOwner, readCredentialRing } from '../key-management/open-keys.ts';
import { listSnapshots, selectClusters } from '../snapshots/snapshots.ts';
import { openStore } from '../open/open-store.ts';
import { type Store } from '../store/store.ts';

const READS: Readonly<Record<string, (store: Store, ring: KeyRing) => Promise<unknown>>> = {
  // These read everything concurrently, as the services do when they scan a store.
  summaries: (store, ring) => readAll(store, ring, 'snapshots', readSummary),
  snapshots: (store, ring) => readAll(store, ring, 'snapshots', readSnapshot),
  tables: (store, ring) => readAll(store, ring, 'tables', readTable),
  async lists(store, ring) {
    const clusters = await listClusters(store, ring);
    const { snapshots, unreadable } = await listSnapshots(await selectClusters(store, ring));
    return [clusters.length, snapshots.length, unreadable.length];
  },
  endless: (store, ring) => listEndless(store, ring, (at) => at),
  /** Repeats one name, which reaches the limit quickly and without using memory. */
  repeated: (store, ring) => listEndless(store, ring, () => 0),
  async keys(store) {
    await decryptMasterKeysAsOwner(store, { identities: [], passphrases: ['open sesame'] });
    return 'opened';
  },
  check: async (store) => problemKinds(await checkStore(store)),
  async checkData(store) {
    const ring = createOwnerRing(
      await decryptMasterKeysAsOwner(store, { identities: [], passphrases: ['open sesame'] }),
    );
    return problemKinds(await checkStore(store, { ring, readData: true }));
  },
};

/** Simulates a server that lists a cluster's chunks endlessly. */
function listEndless(store: Store, ring: KeyRing, digestOf: (at: number) => number): Promise<string> {
  const modified = new Date(0);
  function* list(prefix: string): Generator<ObjectInfo> {
    let last = -1;
    let name = '';
    // Stop eventually, so that the test fails instead of hanging if the reader has no limit.
    for (let at = 0; at < 5_000_000; at++) {
      const digest = digestOf(at);
      if (digest !== last)
        name = Buffer.from(`${prefix}chunks/${digest.toString(16).padStart(64, '0')}`).toString();
      last = digest;
      yield { name, size: at * 1_000_003, modified };
    }
  }
  const storage = { url: store.storage.url, list } as unknown as Storage;
  return errorCodeFrom(() => listClusterObjects(clusterByName({ ...store, storage }, ring, 'prod')));
}

/** @returns the distinct error codes, and `read` for a success */
async function readAll(
  store: Store,
  ring: KeyRing,
  folder: string,
  read: (cluster: Cluster, id: string) => Promise<unknown>,
): Promise<string[]> {
  const reading: Promise<string>[] = [];
  for (const id of await listClusterIds(store)) {
    const prefix = `clusters/${id}/${folder}/`;
    for await (const { name } of store.storage.list(prefix)) {
      reading.push(errorCodeFrom(() => read(clusterById(store, ring, id), name.slice(prefix.length))));
    }
  }
  return [...new Set(await Promise.all(reading))].sort();
}

function problemKinds({ problems }: CheckResult): string[] {
  return [...new Set(problems.map(({ problem }) => problem))].sort();
}

async function errorCodeFrom(read: () => Promise<unknown>): Promise<string> {
  try {
    await read();
    return 'read';
  } catch (error) {
    if (isKlosetError(error)) return error.code;
    throw error;
  }
}

const [root = '', credential = '', what = ''] = process.argv.slice(2);

const storage = await openStorage(root);

const ring = await readCredentialRing(credential, 'writer', () => undefined);

const results: unknown[] = [];

for (const each of what.split(',')) results.push(await READS[each]!(await openStore(storage), ring));

await storage.close();

process.stdout.write(JSON.stringify(results));
