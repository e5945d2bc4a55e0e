/**
 * Repeats one kind of operation on two stores with the same keys, until the process is killed:
 *
 *   node life-main.ts backup|copy|tidy|check FIRST SECOND IDENTITY_FILE ENDPOINT
 *
 * It prints `STORE ID` for each snapshot that a backup or copy acknowledged, and `freed OBJECTS` after a prune.
 * It exits with code 1 on an unexpected error.
 */
import { isKlosetError } from '@etcd-kloset/errors';
import {
  checkStore,
  clusterByName,
  listClusterObjects,
  decryptMasterKeysAsOwner,
  openStore,
  createOwnerRing,
  type DeletionTimings,
  readOwnerSecrets,
  type KeyRing,
  type Store,
  confirmIncidents,
} from '@etcd-kloset/kloset';
import { backupCluster } from '@etcd-kloset/backup';
import { copySnapshot } from '@etcd-kloset/replication';
import { openStorage } from '@etcd-kloset/storage';
import { applyForgetPlan, planForget, prune, reviewHistory } from '@etcd-kloset/retention';

/** Shortens the prune grace period from two days to twenty seconds. */
const PACE: DeletionTimings = {
  graceMs: 20_000,
  maxBackupMs: 10_000,
  maxListingAgeMs: 1000,
  deletionWindowMs: 3000,
};
/** Errors that concurrent operations can cause at any time. The operation is simply repeated. */
const EXPECTED = new Set([
  'store.incomplete',
  // New backups can stop retention just before a prune, and a deletion can outlast the shortened time limit.
  'prune.not-deleted',
  'store.backup-too-long',
  'object.missing',
  'copy.other-record',
  // A copy was killed while it relied on objects that were pending deletion. The next copy transfers them
  // again.
  'prune.incomplete',
]);

const [work, first, second, identity, endpoint] = process.argv.slice(2) as [
  string,
  string,
  string,
  string,
  string,
];

async function open(address: string): Promise<Store> {
  return { ...(await openStore(await openStorage(address))), pace: PACE };
}

const stores = [await open(first), await open(second)] as const;
const secrets = await readOwnerSecrets({ identityFiles: [identity], passphraseFiles: [] }, () => undefined);
const ring: KeyRing = createOwnerRing(await decryptMasterKeysAsOwner(stores[0], secrets));
const printAcknowledged = (store: Store, id: string): void => {
  console.log(`${stores.indexOf(store)} ${id}`);
};

const works: Readonly<Record<string, () => Promise<void>>> = {
  async backup() {
    const { id } = await backupCluster({
      store: stores[0],
      ring,
      cluster: 'prod',
      connection: { endpoints: [endpoint] },
    });
    printAcknowledged(stores[0], id);
  },
  /** Copies in a random direction, so that objects pruned from one store can return from the other. */
  async copy() {
    const [from, to] = Math.random() < 0.5 ? stores : stores.toReversed();
    const cluster = clusterByName(from, ring, 'prod');
    const { snapshots } = await listClusterObjects(cluster);
    const snapshot = snapshots[Math.floor(Math.random() * snapshots.length)];
    if (snapshot === undefined) return;
    await copySnapshot(from, to, { cluster: cluster.id, snapshot });
    printAcknowledged(to, snapshot);
  },
  async tidy() {
    for (const store of stores) {
      const cluster = clusterByName(store, ring, 'prod');
      await confirmIncidents(
        cluster,
        (await reviewHistory(cluster)).incidents.map(({ id }) => id),
      );
      await applyForgetPlan(await planForget(cluster, { overrides: { option: { retention: { last: 4 } } } }));
      for (const { stopped, freed } of (await prune(store, ring)).clusters) {
        if (freed.objects > 0) console.log(`freed ${freed.objects}`);
        if (stopped !== undefined) throw stopped;
      }
    }
  },
  async check() {
    for (const store of stores) await checkStore(store, { ring, note: false });
  },
};

for (;;) {
  try {
    await works[work]!();
  } catch (error) {
    if (isKlosetError(error) && (EXPECTED.has(error.code) || error.retryable)) continue;
    // Print the error here. For an uncaught error, Node.js would also print the very long source line of the
    // bundle.
    console.error(error);
    process.exit(1);
  }
}
