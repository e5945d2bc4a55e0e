import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { clusterByName, newTimestampedId } from '@etcd-kloset/kloset';
import { newStore, putRecord, withTestClock } from '@etcd-kloset/kloset/testing';
import { openStorage } from '@etcd-kloset/storage';
import { buildConfigurationFromObject } from '../config/load-configuration.ts';
import { type StorePool } from '../stores/store-pool.ts';
import { selectRetentionRules } from './configured-policy.ts';
import { planRetention } from './plan-retention.ts';

describe('the retention rules of a cluster', () => {
  const config = buildConfigurationFromObject({
    stores: {
      main: {
        url: '/srv/main',
        replicateTo: ['offsite'],
        retention: { keepDaily: 7, timeZone: 'Europe/Berlin' },
        retentionFor: [
          { labels: { environment: 'prod', tier: '1' }, keepHourly: 48 },
          { labels: { environment: 'prod' }, keepDaily: 30 },
        ],
      },
      offsite: { url: '/srv/offsite' },
    },
    clusters: { own: { store: 'main', endpoints: ['http://127.0.0.1:1'], retention: { keepLast: -1 } } },
  });
  const labelled = (labels: Record<string, string>) => ({ store: 'main', labels, retention: undefined });

  it('are its own, else those for its labels, else those of the store', () => {
    expect(selectRetentionRules(config, 'main', config.clusters['own'])).toMatchObject({ last: -1 });
    expect(selectRetentionRules(config, 'main', labelled({ environment: 'prod', tier: '1' }))?.hourly).toBe(
      48,
    );
    expect(selectRetentionRules(config, 'main', labelled({ environment: 'prod' }))?.daily).toBe(30);
    expect(selectRetentionRules(config, 'main', labelled({ environment: 'test' }))?.daily).toBe(7);
  });

  it('are the most generous of the store if it has no definition', () => {
    expect(selectRetentionRules(config, 'main', undefined)).toMatchObject({
      daily: 30,
      hourly: 48,
      timeZone: 'Europe/Berlin',
    });
    const [long, short] = ['1y', '6m'].map((keepWithin) => ({ keepWithin }));
    const stores = { main: { url: '/srv/main', retention: short, retentionFor: [{ labels: {}, ...long }] } };
    expect(selectRetentionRules(buildConfigurationFromObject({ stores }), 'main', undefined)?.within).toBe(
      '1y',
    );
  });

  it('are those of the target in a replication target', () => {
    expect(selectRetentionRules(config, 'offsite', config.clusters['own'])).toBeUndefined();
  });
});

describe('retention in a store with an empty replication target', () => {
  let folder: string;
  beforeEach(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'kloset-retention-'));
  });
  afterEach(() => rm(folder, { recursive: true }));

  it('keeps the daily snapshot from before a data loss, and not the empty one after it', async () => {
    const main = { url: path.join(folder, 'main'), replicateTo: ['offsite'], retention: { keepLast: 1 } };
    const offsite = { url: path.join(folder, 'offsite'), retention: { keepDaily: 7 } };
    for (const { url } of [main, offsite]) await mkdir(url);
    const clock = { now: new Date('2026-05-31T00:00:00Z') };
    const { store, ring } = await newStore(withTestClock(await openStorage(main.url), clock));
    const cluster = clusterByName(store, ring, 'prod');
    const backUp = async (time: string, lastUnambiguousId?: string): Promise<string> => {
      clock.now = new Date(time);
      const id = newTimestampedId(clock.now);
      await putRecord(cluster, { id, time, cluster: 'prod', proof: 'proven', lastUnambiguousId }, []);
      return id;
    };
    const oldest = await backUp('2026-05-31T06:00:00.000Z');
    const beforeLoss = await backUp('2026-06-01T06:00:00.000Z');
    await backUp('2026-06-01T18:00:00.000Z', beforeLoss);
    await backUp('2026-06-02T06:00:00.000Z');
    const target = { storage: await openStorage(offsite.url) };
    const stores = { openWithoutKey: () => Promise.resolve(target) } as unknown as StorePool;
    const config = buildConfigurationFromObject({
      stores: { main, offsite },
      clusters: { prod: { store: 'main' } },
    });

    const { plan } = (await planRetention({ config, stores }, 'main', cluster, config.clusters['prod']))!;
    const awaitingReplication = plan.decisions.filter(({ reasons }) => reasons.includes('not-copied'));
    expect(awaitingReplication.map(({ snapshot }) => snapshot.id)).toEqual([oldest, beforeLoss]);
  });
});
