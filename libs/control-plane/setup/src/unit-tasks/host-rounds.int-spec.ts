import { mock } from 'node:test';
import { storeBackupRequest } from '@etcd-kloset/tasks';
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { MINUTE_MS } from '@etcd-kloset/timing';
import { SimulatedHosts } from '../spec-support/simulated-hosts.ts';

await describeWith(requireEtcd(), 'the rounds of three hosts', () => {
  let etcd: EtcdCluster;
  let hosts: SimulatedHosts;

  beforeAll(async () => {
    etcd = await EtcdCluster.start({ members: 3 });
  });
  beforeEach(async () => {
    hosts = await SimulatedHosts.start(etcd);
    expect(await hosts.pass(2)).toEqual([0]);
    hosts.pings = [];
  });
  afterEach(() => hosts.stop());
  afterAll(() => etcd.stop());

  it('monitor every minute on the active host, and once in ten on the others', async () => {
    expect(await hosts.pass(10)).toEqual([0]);
    expect(hosts.pings.sort().join('')).toBe('000000000012');
  });

  it('replace a hung host by exactly one other, which it then leaves active', async () => {
    expect(await hosts.pass(2, [1, 2], false)).toEqual([]);
    mock.timers.tick(MINUTE_MS);
    const roles = await Promise.all(
      [...hosts.rounds.values()].slice(1).map(async (each) => (await each.run({ canFollow: true })).role),
    );
    expect(roles.toSorted()).toEqual(['active', 'standby']);
    expect(await hosts.pass(1)).toEqual([1 + roles.indexOf('active')]);
  });

  it('replace a host that cannot reach a channel', async () => {
    hosts.withoutChannel = [0];
    expect([await hosts.pass(2), hosts.pings]).toEqual([[1], ['1', '1']]);
  });

  it('stop moving the work if no host reaches the channel, and ping from the first that does again', async () => {
    hosts.withoutChannel = [0, 1, 2];
    expect([await hosts.pass(2), await hosts.pass(1), await hosts.pass(1)]).toEqual([[2], [2], [2]]);
    hosts.withoutChannel = [1, 2];
    expect([await hosts.pass(3), hosts.pings]).toEqual([[2], ['0']]);
  });

  it('report an outage of the store, also while the active host is lost', async () => {
    hosts.isStoreDown = true;
    await hosts.pass(3, [1, 2], false);
    expect(new Set(hosts.pings)).toEqual(new Set(['1/fail', '2/fail']));
    // The active host might still have changes in memory, so it gets one more round.
    hosts.isStoreDown = false;
    expect([await hosts.pass(1, [1, 2], false), await hosts.pass(1, [1, 2], false)]).toEqual([[], [1]]);
  });

  it('replace a host whose member has stopped before its next segment is due', async () => {
    await etcd.members[0]!.stop();
    expect(await hosts.pass(1, [1, 2])).toEqual([1]);
    // The blocked host must not take up a request, which would then fail.
    const id = await storeBackupRequest(hosts.prod.cluster, {});
    const findRequest = async (index: number): Promise<unknown> =>
      (await hosts.rounds.get(index)!.run({ canFollow: true })).request?.id;
    expect([await findRequest(0), await findRequest(1)]).toEqual([undefined, id]);
  });
});
