import { describeWith, EtcdCluster, requireEtcd, ROOT } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { probeForBackup } from './probe-for-backup.ts';

await describeWith(requireEtcd(), 'the test before a backup', () => {
  it('names the members of a cluster without a quorum, although the login fails', async () => {
    const etcd = await EtcdCluster.start({ members: 3, auth: true });
    try {
      const auth = { user: 'root', password: ROOT.password };
      const findLoss = async () =>
        (await probeForBackup(() => Promise.resolve({ endpoints: etcd.endpoints, auth }))).quorumLoss;
      expect(await findLoss()).toBeUndefined();
      const [survivor, ...others] = etcd.members;
      await Promise.all(others.map((member) => member.stop()));
      // A login would wait for its timeout until the survivor notices the loss.
      await pollUntil(
        async () =>
          (await (await fetch(`${etcd.endpoints[0]!}/metrics`)).text()).includes('etcd_server_has_leader 0'),
        { intervalMs: 200 },
      );
      expect(await findLoss()).toEqual({
        answering: [survivor!.name],
        silent: others.map(({ name }) => name),
      });
    } finally {
      await etcd.stop();
    }
  });
});
