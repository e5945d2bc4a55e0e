/* The restore plan that every interface must show. `restore-plan.e2e-spec.ts` and `restore-plan.console-spec.ts` run this table. */
import { backupCluster } from '@etcd-kloset/backup';
import { followCluster } from '@etcd-kloset/change-log';
import { type EtcdAuth } from '@etcd-kloset/etcd';
import {
  changeLogObjectName,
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

interface ExpectedRefusal<Plan> {
  readonly code: string;
  readonly message: string;
  /** The plan that the refusal's own offer leads to. */
  readonly offered?: Plan | undefined;
}

export interface ArrangedScenario {
  readonly request: PlanRequest;
  readonly expected: ExpectedPlan | ExpectedRefusal<ExpectedPlan>;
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

type PartialPlan = Pick<ExpectedPlan, 'revision'> & Partial<ExpectedPlan>;

type Arrange = (stage: Stage) => Promise<{
  readonly request?: Partial<PlanRequest>;
  readonly expected: PartialPlan | ExpectedRefusal<PartialPlan>;
}>;

export const BUMP = 1_000_000_000;
export const NOT_BUMPED = 'the revision is not bumped';
export const GUESSED_TTL = 'within seconds of its start: "/lock"';
export const USERS_RETURN = 'authentication is enabled in this snapshot';
export const KEYS_ONLY = 'users, roles, alarms and attached files are those of the snapshot';
export const LATER_USER_SCENARIO = 'a revision from before a user was added';
const EARLIER_USERS = 'users and roles are restored from snapshot';
const LATER_ROLE = 'after the restore point. Check them for later changes: role "later"';
const CONTRADICTED = {
  proof: 'mismatch',
  proofReason: 'two members differ',
  hashKV: [],
} satisfies Partial<SnapshotSummary>;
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
  'a named snapshot with newer writes in the change log': async ({ put, backUp, follow }) => {
    const { id, revision } = await backUp();
    const newest = await put();
    await follow();
    return {
      request: { snapshot: id },
      expected: { revision, notes: [`the store has later writes, up to revision ${newest} `] },
    };
  },
  'the newest stored write': async ({ put, backUp, follow }) => {
    await backUp();
    const revision = await put();
    await follow();
    const warnings = [`revision ${revision} is unverified, because no hash from etcd covers it`];
    return { expected: { revision, verification: 'unverified', warnings, notes: [KEYS_ONLY] } };
  },
  'a change log that has lost a segment': async ({ cluster, put, backUp, follow }) => {
    const { revision } = await backUp();
    await put();
    await follow();
    const { storage } = cluster.store;
    const lostNames: string[] = [];
    for await (const { name } of storage.list(changeLogObjectName(cluster.id, ''))) lostNames.push(name);
    await put();
    await follow();
    for (const name of lostNames) await storage.delete(name);
    const message = `the writes after revision ${revision} cannot be restored`;
    return {
      request: { time: 'now' },
      expected: { code: 'moment.doubtful', message, offered: { revision } },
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
  'a change log that contradicts the hash of etcd': async (stage) => {
    const { base } = await contradictChangeLog(stage);
    const offered = { revision: base.revision };
    return { expected: { code: 'moment.doubtful', message: 'may have wrong data', offered } };
  },
  'a named revision that contradicts the hash of etcd': async (stage) => {
    const { base, revision } = await contradictChangeLog(stage);
    return {
      request: { snapshot: base.id, revision },
      expected: { revision, verification: 'mismatch', warnings: ['the restored data may be wrong'] },
    };
  },
  'a snapshot that the members contradicted': async ({ cluster, put, backUp }) => {
    const { revision } = await backUp();
    await put();
    const { id } = await backUp();
    await storeChangedCopy(cluster, id, CONTRADICTED);
    await cluster.store.storage.delete(snapshotRecordName(cluster.id, id));
    return {
      expected: { code: 'moment.doubtful', message: CONTRADICTED.proofReason, offered: { revision } },
    };
  },
  'only a snapshot that the members contradicted': async ({ cluster, backUp }) => {
    const { id, revision } = await backUp();
    await storeChangedCopy(cluster, id, CONTRADICTED);
    await cluster.store.storage.delete(snapshotRecordName(cluster.id, id));
    const offered = { revision, verification: 'mismatch', warnings: [CONTRADICTED.proofReason] } as const;
    return { expected: { code: 'moment.doubtful', message: CONTRADICTED.proofReason, offered } };
  },
  'a later snapshot of a member that was cut off': async ({ cluster, put, backUp }) => {
    const stale = await backUp();
    await put();
    const { id, revision } = await backUp();
    const etcd = { ...stale.etcd, linkedRevision: stale.revision };
    await storeChangedCopy(cluster, stale.id, { proof: 'unproven', parent: id, etcd });
    return { expected: { revision, warnings: [`etcd was last seen at revision ${stale.revision}`] } };
  },
  'an old file that was imported later': async ({ cluster, put, backUp }) => {
    const old = await backUp();
    await put();
    const { revision } = await backUp();
    await storeChangedCopy(cluster, old.id, {
      source: 'file',
      proof: 'unproven',
      etcd: { members: [], alarms: [] },
    });
    return { expected: { revision, warnings: ['nothing shows that it has newer writes'] } };
  },
  'an open mass deletion': async ({ client, put, backUp }) => {
    const prefix = '/registry/configmaps/many/';
    await Promise.all(Array.from({ length: 300 }, (_, index) => put(`${prefix}${index}`)));
    const before = await backUp();
    await client.delete(prefix, `${prefix}z`);
    const { revision } = await backUp();
    return { expected: { revision, warnings: [`deleted after revision ${before.revision}`] } };
  },
  'an unverified snapshot after a verified one': async ({ cluster, backUp }) => {
    const { id, revision } = await backUp();
    await storeChangedCopy(cluster, id, { proof: 'unproven', proofReason: 'no quorum' });
    const warnings = ['not verified against its cluster: no quorum'];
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
    const { id, etcd, revision } = await backUp();
    await storeChangedCopy(cluster, id, { lastUnambiguousId: id, etcd: { ...etcd, clusterId: 'abc' } });
    return { expected: { code: 'snapshot.ambiguous', message: 'etcd lost its data', offered: { revision } } };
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
            ? { ...expected, offered: expected.offered && withDefaults(expected.offered) }
            : withDefaults(expected),
      });
    }
    return arranged;
  } finally {
    client.close();
    await storage.close();
  }
}

function withDefaults(plan: PartialPlan): ExpectedPlan {
  return { verification: 'verified', bumpRevision: BUMP, warnings: [], notes: [], ...plan };
}

/** Stores one write in the change log, with a hash that does not match it. */
async function contradictChangeLog({
  cluster,
  put,
  backUp,
  follow,
}: Stage): Promise<{ base: SnapshotSummary; revision: number }> {
  const base = await backUp();
  const { etcd, compactRevision } = base;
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
  return { base, revision };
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
