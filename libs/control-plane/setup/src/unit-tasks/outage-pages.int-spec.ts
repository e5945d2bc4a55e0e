import { mock } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { QUORUM_CONFIRMATION_MS } from '@etcd-kloset/health';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { SimulatedHosts } from '../spec-support/simulated-hosts.ts';

const LOST_QUORUM = 'etcd unavailable: lost quorum (cluster "prod").';

await describeWith(requireEtcd(), 'PagerDuty, with three hosts,', () => {
  let etcd: EtcdCluster;
  let hosts: SimulatedHosts;
  const listSummaries = (): string[] => hosts.openAlerts.map(({ summary }) => summary);
  const countIncidents = (): number => new Set(hosts.pages.map((event) => event.dedup_key)).size;

  /** Gives the remaining member an election timeout to notice the loss, so that no request waits for its own timeout. */
  async function stopMembers(...indexes: number[]): Promise<void> {
    await Promise.all(indexes.map((index) => etcd.members[index]!.stop()));
    await setTimeout(2500);
  }

  async function runRoundsAfter(ms: number, indexes: readonly number[]): Promise<void> {
    mock.timers.tick(ms);
    for (const index of indexes) await hosts.rounds.get(index)!.run({ canFollow: true });
  }

  const startMembers = (...indexes: number[]): Promise<unknown> =>
    Promise.all(indexes.map((index) => etcd.members[index]!.start()));

  beforeAll(async () => {
    etcd = await EtcdCluster.start({ members: 3 });
  });
  beforeEach(async () => {
    await etcd.waitForLeaderIndex();
    hosts = await SimulatedHosts.start(etcd);
    await hosts.pass(2);
  });
  afterEach(() => hosts.stop());
  afterAll(() => etcd.stop());

  it('has one alert for an outage of the store, which stays open while any host has it', async () => {
    hosts.isStoreDown = true;
    for (const indexes of [[0], [0], [0], [0, 1], [0, 1, 2]]) await hosts.pass(1, indexes);
    expect(listSummaries()).toEqual(['Store unavailable (store /store).']);
    [hosts.isStoreDown, hosts.withoutStore] = [false, [2]];
    await hosts.pass(2);
    expect(hosts.pages.map((event) => event.event_action)).toContain('resolve');
    expect(listSummaries()).toEqual(['Store unavailable (store /store).']);
    hosts.withoutStore = [];
    await hosts.pass(2);
    expect([listSummaries(), countIncidents()]).toEqual([[], 1]);
  });

  it('has one alert for a lost quorum once a second test confirms it, with the members and the command', async () => {
    const [first, second, third] = etcd.members.map(({ name }) => name);
    await stopMembers(0, 2);
    await runRoundsAfter(0, [0, 1]);
    await runRoundsAfter(QUORUM_CONFIRMATION_MS, [2]);
    expect(listSummaries()).toEqual([]);
    await runRoundsAfter(0, [1, 0, 2]);
    expect(listSummaries()).toEqual([LOST_QUORUM]);
    const { details } = hosts.openAlerts[0]!.custom_details;
    expect(details).toContain(`do not answer: ${first!}, ${third!}. These still do: ${second!}.`);
    expect(details).toMatch(/\n {2}etcd-kloset recover --store \/store --cluster prod$/);
    // The last member stops too, as it does when its liveness probe fails.
    await etcd.members[1]!.stop();
    await hosts.pass(4, undefined, false);
    expect(listSummaries()).toEqual([LOST_QUORUM]);
    await startMembers(0, 1, 2);
    await hosts.pass(2);
    expect([listSummaries(), countIncidents()]).toEqual([[], 1]);
  });

  it('has that alert if the second loss is a host that had reported itself as ready', async () => {
    await etcd.members[2]!.stop();
    await etcd.waitForLeaderIndex();
    await hosts.pass(4);
    expect(listSummaries()).toEqual([]);
    await stopMembers(0);
    await runRoundsAfter(0, [1, 2]);
    await runRoundsAfter(QUORUM_CONFIRMATION_MS, [1, 2]);
    expect(listSummaries()).toEqual([LOST_QUORUM]);
  });
});
