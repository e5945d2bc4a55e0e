import {
  clusterConfigObjectName,
  DEFAULT_POLICY,
  listClusterConfigNumbers,
  recordObsoleteConfigs,
  recordPolicy,
  writeClusterDefinition,
} from '@etcd-kloset/kloset';
import { FollowedCluster } from './spec-support/followed-cluster.ts';

let test: FollowedCluster;

/** Stores four versions of a definition. */
async function start(lockDays?: number): Promise<void> {
  test = await FollowedCluster.create(lockDays);
  const lock = lockDays === undefined ? undefined : ({ mode: 'compliance', days: lockDays } as const);
  await recordPolicy(test.owner, { ...DEFAULT_POLICY, lock });
  test.wait(1);
  await test.work(1);
  for (const version of [1, 2, 3, 4])
    await writeClusterDefinition(test.host, 'prod', { definition: { version } }, test.clock.now);
}

async function listConfigsAfterPrune(): Promise<number[]> {
  expect((await test.prune()).stopped).toBeUndefined();
  return (await listClusterConfigNumbers(test.host)).map(Number);
}

describe('the older definitions of a cluster', () => {
  it('are deleted only below the recorded number', async () => {
    await start();
    expect(await listConfigsAfterPrune()).toEqual([1, 2, 3, 4]);
    await recordObsoleteConfigs(test.host, 3);
    expect(await listConfigsAfterPrune()).toEqual([3, 4]);
  });

  it('stay if a writer key has recorded the number', async () => {
    await start();
    await recordObsoleteConfigs({ ...test.host, ring: { ...test.host.ring, role: 'writer' } }, 3);
    expect(await listConfigsAfterPrune()).toEqual([1, 2, 3, 4]);
  });

  it('stay if the store lacks the definition that replaces them', async () => {
    await start();
    await recordObsoleteConfigs(test.host, 5);
    expect(await listConfigsAfterPrune()).toEqual([1, 2, 3, 4]);
  });

  it('stay while the newest definition is corrupt', async () => {
    await start();
    await recordObsoleteConfigs(test.host, 3);
    await test.storage.put(clusterConfigObjectName(test.host.id, 5), Buffer.from('corrupt'));
    expect(await listConfigsAfterPrune()).toEqual([1, 2, 3, 4, 5]);
  });

  it('lose their lock extension, and are deleted when their locks end', async () => {
    await start(30);
    await recordObsoleteConfigs(test.host, 3);
    const configsByPeriod: number[][] = [];
    for (let period = 0; period < 6; period++) {
      await test.extendLocks();
      test.wait(24 * 11);
      configsByPeriod.push(await listConfigsAfterPrune());
    }
    expect([configsByPeriod[0], configsByPeriod.at(-1)]).toEqual([
      [1, 2, 3, 4],
      [3, 4],
    ]);
  });
});
