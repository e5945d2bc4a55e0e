import {
  type Cluster,
  clusterByName,
  createCredentialRing,
  DEFAULT_SETUP_POLICY,
  issueMaintenanceCredential,
  issueWriterCredential,
  listJournal,
  readPolicy,
  recordPolicy,
  resolvePolicy,
} from '@etcd-kloset/kloset';
import { createMemoryStorage, newStore } from '@etcd-kloset/kloset/testing';
import { type ClusterDefinition } from '../config/cluster-definition.ts';
import { buildConfigurationFromObject } from '../config/load-configuration.ts';
import { type Logger } from '../logs/logger.ts';
import { recordConfiguredPolicy, toConfiguredOverrides, resolveTargetPolicy } from './configured-policy.ts';

const config = buildConfigurationFromObject({
  stores: {
    main: { url: '/srv/main', retention: { keepDaily: 2 }, replicateTo: ['offsite'] },
    offsite: { url: '/srv/offsite' },
  },
  clusters: {
    prod: {
      store: 'main',
      endpoints: ['http://127.0.0.1:1'],
      rpo: '3h',
      schedule: { cron: '0 * * * *' },
      retention: { keepDaily: 9 },
    },
  },
});
const prod = config.clusters['prod']!;
const context = {
  config,
  log: { warn: jest.fn() } as unknown as Logger,
  registry: { getFromStore: () => Promise.resolve(prod) },
};

async function createCluster() {
  const { store, ring, bundle } = await newStore(createMemoryStorage());
  const owner = clusterByName(store, ring, 'prod');
  return {
    owner,
    worker: { ...owner, ring: createCredentialRing(issueMaintenanceCredential(bundle)) },
    writer: { ...owner, ring: createCredentialRing(issueWriterCredential(bundle)) },
    readRules: async (name: string, definition?: ClusterDefinition) => {
      const stored = await readPolicy(owner);
      const overrides = toConfiguredOverrides(config, name, definition, stored);
      return resolvePolicy(stored, { overrides }).policy.retention;
    },
  };
}

describe('the expiry of retired clusters', () => {
  const DAYS_30 = 30 * 86_400_000;
  const expiring = {
    ...config,
    stores: {
      ...config.stores,
      main: {
        ...config.stores['main']!,
        maintenance: { ...config.stores['main']!.maintenance, keepRetiredFor: DAYS_30 },
      },
    },
  };

  async function recordAndRead(
    cluster: Cluster,
    definition: ClusterDefinition | undefined,
    given: typeof config = expiring,
  ): Promise<number | undefined> {
    await recordConfiguredPolicy({ ...context, config: given }, 'main', cluster, definition);
    return (await readPolicy(cluster)).policy?.keepRetiredForMs;
  }

  it('applies only without a definition, and follows the setting of the store', async () => {
    const { worker } = await createCluster();
    expect(await recordAndRead(worker, undefined)).toBeUndefined();
    expect(await recordAndRead(worker, prod)).toBeUndefined();
    expect(await recordAndRead(worker, undefined)).toBe(DAYS_30);
    expect((await readPolicy(worker)).policy?.retention).toMatchObject({ daily: 9 });
    expect(await recordAndRead(worker, prod)).toBeUndefined();
    expect(await recordAndRead(worker, undefined)).toBe(DAYS_30);
    expect(await recordAndRead(worker, undefined, config)).toBeUndefined();
  });

  it("ignores a writer key's period, and is never shorter than the owner's", async () => {
    const { owner, worker, writer } = await createCluster();
    await recordPolicy(writer, { ...DEFAULT_SETUP_POLICY, keepRetiredForMs: 1 });
    expect(await recordAndRead(writer, undefined)).toBeUndefined();
    expect(await recordAndRead(worker, undefined)).toBe(DAYS_30);
    const periods = [];
    for (const keepRetiredForMs of [undefined, 1, 2 * DAYS_30]) {
      await recordPolicy(owner, { ...DEFAULT_SETUP_POLICY, keepRetiredForMs });
      periods.push(await recordAndRead(worker, undefined));
    }
    expect(periods).toEqual([undefined, DAYS_30, 2 * DAYS_30]);
  });
});

describe('the services', () => {
  it('keep all snapshots of an unknown cluster, until its hosts record a policy', async () => {
    const { owner, writer, readRules } = await createCluster();
    expect(await readRules('main')).toBeUndefined();
    await recordPolicy(writer, { ...DEFAULT_SETUP_POLICY, retention: { hourly: 5, daily: 1 } });
    expect(await readRules('main')).toMatchObject({ hourly: 5, daily: 2 });
    await recordPolicy(owner, DEFAULT_SETUP_POLICY);
    expect(await readRules('main')).toEqual(DEFAULT_SETUP_POLICY.retention);
    expect(await readRules('offsite')).toBeUndefined();
  });

  it('record the rules that they apply to a policy of a writer key, so that every interface shows them', async () => {
    const { worker, writer } = await createCluster();
    await recordPolicy(writer, { ...DEFAULT_SETUP_POLICY, retention: { hourly: 5, daily: 1 } });
    for (const cluster of [worker, worker]) await recordConfiguredPolicy(context, 'main', cluster, undefined);
    expect(await listJournal(worker)).toHaveLength(2);
    await recordPolicy(writer, { ...DEFAULT_SETUP_POLICY, retention: { hourly: 3 } });
    expect(await readPolicy(writer)).toMatchObject({
      signer: 'writer',
      refused: [],
      policy: { retention: { hourly: 3, daily: 2 } },
    });
  });

  it('keep all snapshots of a cluster without a policy when it gets labels through the API', async () => {
    const { readRules } = await createCluster();
    const inFile = { ...prod, endpoints: [], schedule: undefined, retention: undefined };
    expect(await readRules('main', { ...inFile, origin: 'store' })).toBeUndefined();
    expect(await readRules('main', inFile)).toEqual({ daily: 2 });
  });

  it.each([
    [false, 7_200_000],
    [true, undefined],
  ])('record the RPO that a schedule implies (paused: %s)', async (paused, rpoMs) => {
    const { worker } = await createCluster();
    const definition = { ...prod, objectiveSeconds: undefined, schedule: { ...prod.schedule!, paused } };
    const registry = { getFromStore: () => Promise.resolve(definition) };
    await recordConfiguredPolicy({ ...context, registry }, 'main', worker, definition);
    expect((await readPolicy(worker)).policy!.rpoMs).toBe(rpoMs);
  });

  it('record a policy once, and still apply it after the cluster has left the configuration', async () => {
    const { worker, writer, readRules } = await createCluster();
    for (const cluster of [worker, writer, worker])
      await recordConfiguredPolicy(context, 'main', cluster, prod);
    await recordConfiguredPolicy(context, 'main', worker, { ...prod, retention: { last: 1 } });
    expect(await listJournal(worker)).toHaveLength(1);
    expect((await readPolicy(worker)).policy).toMatchObject({
      rpoMs: 10_800_000,
      snapshotIntervalMs: 3_600_000,
    });
    expect(await readRules('main')).toEqual({ daily: 9 });
  });

  it("replicate what the owner's policy keeps, even if the target's own rules keep less", () => {
    const target = {
      stores: { ...config.stores, offsite: { ...config.stores['offsite']!, retention: { last: 2 } } },
    };
    const stored = { policy: DEFAULT_SETUP_POLICY, ownerPolicy: DEFAULT_SETUP_POLICY };
    for (const definition of [prod, undefined])
      expect(resolveTargetPolicy(target, 'offsite', definition, stored).retention).toMatchObject({
        last: 2,
        monthly: 12,
      });
    expect(resolveTargetPolicy(target, 'offsite', prod, {}).retention).toEqual({ last: 2 });
  });

  it("never undercut the owner's policy, even with the owner key", async () => {
    const { owner, worker, readRules } = await createCluster();
    await recordPolicy(owner, DEFAULT_SETUP_POLICY);
    for (const cluster of [worker, owner]) await recordConfiguredPolicy(context, 'main', cluster, prod);
    expect(await readPolicy(worker)).toMatchObject({ signer: 'owner', refused: [] });
    expect(await readRules('main', prod)).toMatchObject({ daily: 14 });
  });
});
