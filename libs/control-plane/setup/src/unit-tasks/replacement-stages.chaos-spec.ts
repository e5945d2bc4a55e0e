/* Breaks the store and a member at every stage of the replacement of all hosts. The minutes are simulated. */
import { describeWith, EtcdCluster, requireEtcd } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { SimulatedHosts } from '../spec-support/simulated-hosts.ts';

await describeWith(requireEtcd(), 'three hosts that are replaced one after the other', () => {
  let etcd: EtcdCluster;
  let hosts: SimulatedHosts;

  /** etcd refuses the change while a learner catches up, or while it elects a leader. */
  async function changeMember(action: 'promote' | 'remove', index: number, member: number): Promise<void> {
    const { memberId } = await (await etcd.createClient(index)).status();
    await pollUntil(
      () => etcd.etcdctl(['member', action, memberId.toString(16)], { member }).catch(() => undefined),
      { intervalMs: 200 },
    );
  }

  /** Lets five minutes pass. @returns the one active host, and the messages since the previous call */
  async function observe(indexes?: number[]): Promise<{ active: number; messages: string }> {
    const active = await hosts.pass(5, indexes);
    expect(active).toHaveLength(1);
    return { active: active[0]!, messages: hosts.messages.splice(0).join('\n') };
  }

  async function observeWithoutAlarm(indexes?: number[]): ReturnType<typeof observe> {
    hosts.pings = [];
    const result = await observe(indexes);
    expect(result.messages).not.toMatch(/CRITICAL|ERROR/);
    expect(hosts.pings.join()).toMatch(/^[\d,]+$/);
    return result;
  }

  async function expectFaultsReported(): Promise<void> {
    await hosts.prod.backUp();
    hosts.isStoreDown = true;
    const outages = (await observe()).messages.match(/\[CRITICAL\] Store unavailable/g);
    expect(outages).not.toBeNull();
    hosts.isStoreDown = false;
    const { active, messages } = await observeWithoutAlarm();
    expect(messages.match(/\[RESOLVED\] Store unavailable/g)).toHaveLength(outages!.length);

    const member = etcd.members[active]!;
    await member.stop();
    const survivors = [...hosts.rounds.keys()].filter((index) => index !== active);
    expect((await observeWithoutAlarm(survivors)).messages).toContain(
      `The etcd member ${member.name} does not answer`,
    );
    await member.start();
    expect((await observeWithoutAlarm()).messages).toContain('[RESOLVED] etcd member down');
  }

  beforeAll(async () => {
    etcd = await EtcdCluster.start({ members: 3 });
    hosts = await SimulatedHosts.start(etcd);
    await observeWithoutAlarm();
  });
  afterAll(async () => {
    hosts.stop();
    await etcd.stop();
  });

  describe.each([0, 1, 2])('during the replacement of host %i', (oldHost) => {
    const newHost = oldHost + 3;

    it('report both faults while the new member has no installation', async () => {
      const { name } = await etcd.addLearner();
      await changeMember('promote', newHost, oldHost);
      expect((await observeWithoutAlarm()).messages).toContain(`${name} has no installation`);
      await expectFaultsReported();
    });

    it('report both faults after the installation', async () => {
      hosts.install(newHost);
      expect((await observeWithoutAlarm()).messages).toContain('[RESOLVED] Host has no installation');
      await expectFaultsReported();
    });

    it('report both faults while the old host runs without its member', async () => {
      const member = etcd.members[oldHost]!;
      await changeMember('remove', oldHost, newHost);
      await member.stop();
      await etcd.waitForLeaderIndex();
      expect((await observeWithoutAlarm()).messages).toContain(`${member.name} has left the cluster`);
      await expectFaultsReported();
    });

    it('report both faults after the old host is deleted', async () => {
      hosts.rounds.delete(oldHost);
      expect((await observeWithoutAlarm()).messages).toBe('');
      await expectFaultsReported();
    });
  });
});
