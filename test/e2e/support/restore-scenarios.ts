/* The restore plan that every interface must show. `restore-plan.e2e-spec.ts` and `restore-plan.console-spec.ts` run this table. */
import { backupCluster } from '@etcd-kloset/backup';
import { followCluster } from '@etcd-kloset/change-log';
import { type EtcdAuth } from '@etcd-kloset/etcd';
import {
  type Cluster,
  clusterByName,
  encryptRecord,
  readSegmentOutlines,
  newTimestampedId,
  decryptMasterKeysAsOwner,
  openStore,
  createOwnerRing,
  putSegment,
  readOwnerSecrets,
  readSnapshot,
  readSummary,
  snapshotRecordName,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { openStorage } from '@etcd-kloset/storage';
import { EtcdClient, type EtcdTools, run } from '@etcd-kloset/testing';
import { eventually } from './eventually.ts';

export interface PlanRequest {
  readonly cluster: string;
  readonly snapshot: string;
  readonly revision?: number;
  readonly time?: 'now';
}

export interface ExpectedPlan {
  readonly revision: number;
  readonly verification: 'verified' | 'unverified' | 'mismatch';
  readonly bumpRevision: number;
  /** Every warning contains one of these texts, in this order. */
  readonly warnings: readonly string[];
  readonly notes: readonly string[];
}

export interface ArrangedScenario {
  readonly request: PlanRequest;
  readonly expected: ExpectedPlan | { readonly code: string; readonly message: string };
}

/** One cluster name in the store, and the etcd that is backed up under it. */
interface Stage {
  readonly cluster: Cluster;
  readonly client: EtcdClient;
  readonly put: (key?: string, lease?: bigint) => Promise<number>;
  readonly etcdctl: (...words: string[]) => Promise<unknown>;
  readonly backUp: (auth?: EtcdAuth) => Promise<SnapshotSummary>;
  /** Stores the writes since the last backup in the change log. */
  readonly follow: () => Promise<void>;
}

type Arrange = (stage: Stage) => Promise<{
  readonly request?: Partial<PlanRequest>;
  readonly expected:
    (Pick<ExpectedPlan, 'revision'> & Partial<ExpectedPlan>) | { code: string; message: string };
}>;

export const BUMP = 1_000_000_000;
export const NOT_BUMPED = 'the revision is not bumped';
export const GUESSED_TTL = 'within seconds of its start: "/lock"';
export const USERS_RETURN = 'authentication is enabled in this snapshot';
export const KEYS_ONLY = 'users, roles, alarms and attached files are those of the snapshot';
export const LATER_USER_SCENARIO = 'a revision from before a user was added';
const EARLIER_USERS = 'users and roles are restored from snapshot';
const LATER_ROLE = 'after the restore point. Check them for later changes: role "later"';
const OLDER_IS_VERIFIED = 'The newest verified snapshot is';
const KUBERNETES_KEY = '/registry/configmaps/default/a';

/** The scenarios share one etcd, which holds Kubernetes keys from the second one on. */
const SCENARIOS = {
  'a cluster without Kubernetes': async ({ put, backUp }) => {
    const revision = await put('setting');
    await backUp();
    return { expected: { revision, bumpRevision: 0, warnings: [NOT_BUMPED] } };
  },
  'a verified snapshot': async ({ put, backUp }) => {
    const revision = await put();
    await backUp();
    return { expected: { revision } };
  },
  'a snapshot with newer writes in the change log': async ({ put, backUp, follow }) => {
    const { revision } = await backUp();
    const newest = await put();
    await follow();
    return {
      expected: { revision, warnings: [`newer changes than this snapshot, up to revision ${newest} `] },
    };
  },
  'the newest stored write': async ({ put, backUp, follow }) => {
    await backUp();
    const revision = await put();
    await follow();
    const warnings = [`revision ${revision} is unverified, because no hash from etcd covers it`];
    return {
      request: { time: 'now' },
      expected: { revision, verification: 'unverified', warnings, notes: [KEYS_ONLY] },
    };
  },
  'an earlier revision, with a lease that has ended since': async ({ client, put, backUp, follow }) => {
    await backUp();
    const lease = await client.grantLease(600);
    const revision = await put('/lock', lease);
    await client.revokeLease(lease);
    const newest = await put();
    await follow();
    return {
      request: { revision },
      expected: {
        revision,
        verification: 'unverified',
        warnings: [`revision ${revision} is unverified`, GUESSED_TTL],
        notes: [`the store has later writes, up to revision ${newest} `, KEYS_ONLY],
      },
    };
  },
  'a change log that contradicts the hash of etcd': async ({ cluster, put, backUp, follow }) => {
    const { etcd, compactRevision } = await backUp();
    const revision = await put();
    await follow();
    const hashes = [{ revision, compactRevision, hash: 1, members: ['m1'] }];
    await putSegment(
      cluster,
      {
        etcdCluster: etcd.clusterId!,
        timeline: etcd.timeline,
        after: revision,
        to: revision,
        times: [],
        hashes,
      },
      { bytes: Buffer.of(), lengths: new Uint32Array(), tombstones: new Uint8Array() },
      new Date(),
    );
    return {
      request: { revision },
      expected: { revision, verification: 'mismatch', warnings: ['the restored data may be wrong'] },
    };
  },
  'an unverified snapshot after a verified one': async ({ cluster, backUp }) => {
    const { id, revision } = await backUp();
    await storeChangedCopy(cluster, id, { proof: 'unproven', proofReason: 'no quorum' });
    const warnings = [`${OLDER_IS_VERIFIED} ${id}`, 'not verified against its cluster: no quorum'];
    return { expected: { revision, verification: 'unverified', warnings } };
  },
  'a snapshot from before an earlier bump': async ({ cluster, backUp }) => {
    const { id, revision } = await backUp();
    await storeChangedCopy(cluster, id, { revision: revision + BUMP });
    return {
      request: { snapshot: id },
      expected: { revision, bumpRevision: 2 * BUMP, notes: ['later writes, up to revision 1,000,000,'] },
    };
  },
  'a snapshot with authentication': async ({ etcdctl, backUp }) => {
    await etcdctl('user', 'add', 'root:secret');
    await etcdctl('user', 'grant-role', 'root', 'root');
    await etcdctl('auth', 'enable');
    const { revision } = await backUp({ user: 'root', password: 'secret' });
    await etcdctl('--user', 'root:secret', 'auth', 'disable');
    await etcdctl('user', 'delete', 'root');
    return { expected: { revision, warnings: [USERS_RETURN] } };
  },
  [LATER_USER_SCENARIO]: async ({ etcdctl, put, backUp }) => {
    await etcdctl('user', 'add', 'operator:secret');
    const { id } = await backUp();
    const revision = await put();
    await etcdctl('user', 'delete', 'operator');
    await etcdctl('user', 'add', 'intruder:secret');
    await put();
    await backUp();
    await etcdctl('user', 'delete', 'intruder');
    return { request: { revision }, expected: { revision, warnings: [`${EARLIER_USERS} ${id}`] } };
  },
  'a revision whose only snapshot has a later role': async ({ etcdctl, put, backUp }) => {
    const revision = await put();
    await etcdctl('role', 'add', 'later');
    await put();
    await backUp();
    await etcdctl('role', 'delete', 'later');
    return { request: { revision }, expected: { revision, warnings: [LATER_ROLE] } };
  },
  'a snapshot from after etcd lost its data': async ({ cluster, backUp }) => {
    const { id, etcd } = await backUp();
    await storeChangedCopy(cluster, id, { lastUnambiguousId: id, etcd: { ...etcd, clusterId: 'abc' } });
    return { expected: { code: 'snapshot.ambiguous', message: 'etcd lost its data' } };
  },
  'a revision that the store does not have': async ({ backUp }) => {
    const revision = (await backUp()).revision + 100;
    return { request: { revision }, expected: { code: 'moment.ahead', message: String(revision) } };
  },
} as const satisfies Record<string, Arrange>;

export const SCENARIO_NAMES: readonly string[] = Object.keys(SCENARIOS);

/** Stores the backups of each scenario under a cluster name of its own, which begins with `namePrefix`. */
export async function arrangeScenarios(
  { folder, identityFile }: { readonly folder: string; readonly identityFile: string },
  { endpoint, tools }: { readonly endpoint: string; readonly tools: EtcdTools },
  namePrefix: string,
): Promise<ReadonlyMap<string, ArrangedScenario>> {
  const storage = await openStorage(folder);
  const client = new EtcdClient(new URL(endpoint).host);
  try {
    const store = await openStore(storage);
    const secrets = await readOwnerSecrets(
      { identityFiles: [identityFile], passphraseFiles: [] },
      () => undefined,
    );
    const ring = createOwnerRing(await decryptMasterKeysAsOwner(store, secrets));
    const endpoints = [endpoint];
    const arranged = new Map<string, ArrangedScenario>();
    for (const [title, arrange] of Object.entries<Arrange>(SCENARIOS)) {
      const name = `${namePrefix}case-${arranged.size}`;
      const cluster = clusterByName(store, ring, name);
      const { request, expected } = await arrange({
        cluster,
        client,
        put: async (key = KUBERNETES_KEY, lease) => Number(await client.put(key, 'value', lease)),
        etcdctl: (...words) => run(tools.etcdctl, ['--endpoints', endpoint, ...words]),
        async backUp(auth) {
          const { id } = await backupCluster({ store, ring, cluster: name, connection: { endpoints, auth } });
          return readSummary(cluster, id);
        },
        follow: async () => followUpTo(cluster, endpoints, Number((await client.status()).revision)),
      });
      arranged.set(title, {
        request: { cluster: name, snapshot: 'latest', ...request },
        expected:
          'code' in expected
            ? expected
            : { verification: 'verified', bumpRevision: BUMP, warnings: [], notes: [], ...expected },
      });
    }
    return arranged;
  } finally {
    client.close();
    await storage.close();
  }
}

async function followUpTo(cluster: Cluster, endpoints: readonly string[], revision: number): Promise<void> {
  const stop = new AbortController();
  const following = followCluster({
    connection: { endpoints },
    everyMs: 50,
    signal: stop.signal,
    withStoredCluster: (work) => work(cluster),
    takeFullSnapshot: () => Promise.reject(new Error('The follower must continue from the snapshot.')),
  });
  const stored = eventually('the follower stores the writes', 60_000, async () =>
    (await readSegmentOutlines(cluster, new Date(1))).some(({ to }) => to >= revision)
      ? undefined
      : 'not yet',
  );
  await Promise.race([stored, following]).finally(() => stop.abort());
  await following;
}

/** Stores the data of a snapshot again as the latest one, with other facts in its record. */
async function storeChangedCopy(
  cluster: Cluster,
  id: string,
  changes: Partial<SnapshotSummary>,
): Promise<void> {
  const { record, summary, snapshotMap } = await readSnapshot(cluster, id);
  const time = new Date();
  const copy = { ...summary, id: newTimestampedId(time), time: time.toISOString(), parent: id, ...changes };
  await cluster.store.storage.put(
    snapshotRecordName(cluster.id, copy.id),
    encryptRecord(cluster.ring, cluster.id, copy, snapshotMap, record.neededObjects),
  );
}
