import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  type Cluster,
  clusterByName,
  confirmIncidents,
  createCredentialRing,
  createMasterBundle,
  createOwnerRing,
  createStore,
  DEFAULT_POLICY,
  ensureClusterConfigObject,
  issueWriterCredential,
  type KeyRing,
  type MasterBundle,
  type PolicyValues,
  putSegment,
  recordPolicy,
  rotateKeys,
  snapshotRecordName,
  type SnapshotSummary,
  withPolicyValues,
} from '@etcd-kloset/kloset';
import { SyntheticCluster } from '@etcd-kloset/kloset/testing';
import { openStorage, type Storage } from '@etcd-kloset/storage';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '@etcd-kloset/timing';
import { readStoreStatus } from './cluster-state.ts';
import { type Health } from './problems/health.ts';

let folder: string;
let storage: Storage;
let bundle: MasterBundle;
let cluster: Cluster;
let prod: SyntheticCluster;
beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'kloset-verdicts-'));
  storage = await openStorage(folder);
  bundle = createMasterBundle();
  const ring = createOwnerRing(bundle);
  cluster = clusterByName(await createStore(storage, ring.store, []), ring, 'prod');
  await ensureClusterConfigObject(cluster, 'prod', [], new Date());
  prod = new SyntheticCluster(cluster, 'prod');
});
afterEach(async () => {
  await storage.close();
  await rm(folder, { recursive: true });
});

const toWriterRing = (of: MasterBundle): KeyRing => createCredentialRing(issueWriterCredential(of));

/** Judges the cluster as `status` does with a writer key and no options. */
async function readHealth(laterMs = 0, ring = toWriterRing(bundle)): Promise<Health> {
  const now = new Date(Date.now() + laterMs);
  return (await readStoreStatus(cluster.store, ring, { now, testsWritesAs: 'observer' })).clusters[0]!.health;
}

async function readVerdict(laterMs?: number, ring?: KeyRing): Promise<string> {
  const { status, problems } = await readHealth(laterMs, ring);
  return problems.map(({ code }) => code).join() || status;
}

const setPolicy = (values: PolicyValues, isReplica = false) =>
  recordPolicy(cluster, withPolicyValues(DEFAULT_POLICY, values), { isReplica });

async function confirmFirstProblem(laterMs?: number): Promise<void> {
  await confirmIncidents(cluster, [(await readHealth(laterMs)).problems[0]!.acknowledgement!]);
}

describe('a cluster without an RPO', () => {
  beforeEach(() => prod.backUp());

  it('may miss one daily backup, but not two', async () => {
    expect(await readVerdict(49 * HOUR_MS)).toBe('healthy');
    expect((await readHealth(51 * HOUR_MS)).problems).toMatchObject([
      { code: 'backup.too-old', remedy: expect.stringContaining('policy set --max-age') as string },
    ]);
  });

  it.each<[string, PolicyValues, number, string]>([
    ['a weekly schedule', { snapshotIntervalMs: 7 * DAY_MS }, 14, 'healthy'],
    ['a weekly schedule', { snapshotIntervalMs: 7 * DAY_MS }, 15, 'backup.too-old'],
    ['an hourly schedule', { snapshotIntervalMs: HOUR_MS }, 2, 'healthy'],
    ['a suspension', { suspended: true }, 400, 'suspended'],
  ])('with %s (%j) is after %i days: %s', async (_, values, days, verdict) => {
    await setPolicy(values);
    expect(await readVerdict(days * DAY_MS)).toBe(verdict);
  });

  it('gets no default in a copy that has a policy of its own', async () => {
    await setPolicy({ retention: { monthly: 12 } }, true);
    expect(await readVerdict(30 * DAY_MS)).toBe('healthy');
  });
});

describe('a follower that was stopped', () => {
  async function storeLastSegment(atMs = Date.now()): Promise<void> {
    const times = { connectedAt: atMs, seenAt: atMs, upToDateAt: atMs };
    await putSegment(
      cluster,
      { etcdCluster: 'cdf818194e3a8c32', timeline: 1, after: 1, to: 1, times: [], ...times },
      { bytes: Buffer.of(), lengths: new Uint32Array(), tombstones: new Uint8Array() },
      new Date(atMs),
    );
  }
  beforeEach(async () => {
    await prod.backUp(Date.now() - HOUR_MS);
    await storeLastSegment(Date.now() - MINUTE_MS);
  });

  it('has time to restart, and is then a problem until each stop is confirmed', async () => {
    expect(await readVerdict(10 * MINUTE_MS)).toBe('healthy');
    expect(await readVerdict(HOUR_MS)).toBe('change-log.lagging');
    await confirmFirstProblem(HOUR_MS);
    expect(await readVerdict(HOUR_MS)).toBe('healthy');
    await storeLastSegment();
    expect(await readVerdict(HOUR_MS)).toBe('change-log.lagging');
  });

  it('is no problem after the lag limit was removed, as the advice says', async () => {
    await setPolicy({ maxLagMs: 5 * MINUTE_MS });
    expect((await readHealth(HOUR_MS)).problems[0]!.remedy).toContain('policy set --max-lag none');
    await setPolicy({});
    expect(await readVerdict(HOUR_MS)).toBe('healthy');
  });

  it('is no problem after the services have turned continuous backup off', async () => {
    await setPolicy({ managedBy: 'services', followIntervalMs: MINUTE_MS });
    expect(await readVerdict(HOUR_MS)).toBe('change-log.lagging');
    await setPolicy({ managedBy: 'services' });
    expect(await readVerdict(HOUR_MS)).toBe('healthy');
  });
});

describe('a writer key that a rotation has replaced', () => {
  beforeEach(() => prod.backUp(Date.now() - HOUR_MS));

  it('is critical for a monitor with either key, until a backup uses the new one', async () => {
    const rotated = await rotateKeys(cluster.store, bundle, {});
    expect(await readVerdict(MINUTE_MS)).toBe('key.expiring');
    expect(await readVerdict(MINUTE_MS, toWriterRing(rotated))).toBe('key.expiring');
    prod.cluster = { ...cluster, ring: toWriterRing(rotated) };
    await prod.backUp();
    expect(await readVerdict(MINUTE_MS, toWriterRing(rotated))).toBe('healthy');
  });

  it('is a warning during the overlap', async () => {
    await rotateKeys(cluster.store, bundle, { overlapMs: 2 * HOUR_MS });
    expect(await readHealth()).toMatchObject({ status: 'healthy', warnings: [{ code: 'key.expiring' }] });
    expect(await readVerdict(3 * HOUR_MS)).toBe('key.expiring');
  });

  it('is no problem for a suspended cluster', async () => {
    await setPolicy({ suspended: true });
    await rotateKeys(cluster.store, bundle, {});
    expect(await readVerdict(MINUTE_MS)).toBe('suspended');
  });
});

describe('a mass deletion that nobody has handled', () => {
  const withKeys = (live: number, revision: number): Partial<SnapshotSummary> => ({
    revision,
    keys: {
      live,
      durable: live,
      namespaces: [],
      folders: [['/app/', live]],
      oldest: [],
      uids: [],
      hashKey: '',
    },
  });
  beforeEach(async () => {
    await setPolicy({ rpoMs: 100 * DAY_MS });
    await prod.backUp(Date.now() - 3 * HOUR_MS, withKeys(500, 10));
    await prod.backUp(Date.now() - 2 * HOUR_MS, withKeys(5, 11));
    expect(await readVerdict()).toBe('etcd.mass-deletion');
  });

  it('stays open, with the same advice, until it is confirmed', async () => {
    const { problems } = await readHealth();
    expect((await readHealth(30 * DAY_MS)).problems).toEqual(problems);
    await confirmFirstProblem(30 * DAY_MS);
    expect(await readVerdict(30 * DAY_MS)).toBe('healthy');
  });

  it('is closed by a later restore, also after the snapshot that showed the restore is gone', async () => {
    const etcd = { clusterId: 'cdf818194e3a8c32', timeline: 2, members: [], alarms: [] };
    await prod.backUp(Date.now() - HOUR_MS, {
      ...withKeys(500, 20),
      etcd,
      restoredTo: { timeline: 1, revision: 10 },
    });
    const restoredId = prod.newestId!;
    await prod.backUp(Date.now(), { ...withKeys(500, 21), etcd });
    expect(await readVerdict(30 * DAY_MS)).toBe('healthy');
    await storage.delete(snapshotRecordName(cluster.id, restoredId));
    expect(await readVerdict(30 * DAY_MS)).toBe('healthy');
  });
});

describe('data that a backup cannot restore', () => {
  const file = { size: 0, mode: 0o600, sha256: '', chunks: [] };
  const PRESET = [{ ...file, name: 'etc/kubernetes/pki/ca.key', wholePath: true }];
  const backUp = (minutesAgo: number, key: string, attachments: SnapshotSummary['attachments'] = []) =>
    prod.backUp(Date.now() - minutesAgo * MINUTE_MS, {
      kubernetes: { keys: 1, encrypted: [{ provider: 'aescbc', key, resources: ['secrets'], values: 1 }] },
      attachments,
    });

  it.each([
    ['no file', [], 'encryption-key.missing'],
    ['only a certificate authority', [{ ...file, name: 'ca.key' }], 'encryption-key.missing'],
    ['its configuration', [{ ...file, name: 'encryption.yaml' }], 'healthy'],
    ['the files of a preset', PRESET, 'healthy'],
  ])('decides the health of a cluster with encrypted Secrets and %s', async (_, attachments, verdict) => {
    await backUp(0, 'key1', attachments);
    expect(await readVerdict()).toBe(verdict);
  });

  it('includes Secrets whose key is newer than the stored files, unless an operator keeps the keys elsewhere', async () => {
    await backUp(4, 'key1', PRESET);
    await backUp(3, 'key1');
    expect(await readVerdict()).toBe('healthy');
    await backUp(2, 'key2');
    expect(await readVerdict()).toBe('encryption-key.missing');
    await confirmFirstProblem();
    await backUp(1, 'key3');
    expect(await readVerdict()).toBe('healthy');
  });

  it('includes the keys of the v2 API, unless an operator has confirmed them', async () => {
    const etcd: SnapshotSummary['etcd'] = { members: [], alarms: [], v2Data: 'keys' };
    await prod.backUp(Date.now() - MINUTE_MS, { etcd });
    expect(await readVerdict()).toBe('etcd.v2-keys');
    await confirmFirstProblem();
    await prod.backUp(Date.now(), { etcd });
    expect(await readVerdict()).toBe('healthy');
  });
});
