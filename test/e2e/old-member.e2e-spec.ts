import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  describeWith,
  EtcdCluster,
  type EtcdMember,
  requireEtcd,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { runJson } from './support/command.ts';

const folder = temporaryFolder();

interface Restored {
  readonly initialClusterToken: string;
  readonly otherMembers: readonly { name: string; command: string }[];
}

await describeWith(requireEtcd(), 'an old member that restarts after the cluster was restored', (tools) => {
  let cluster: EtcdCluster;
  let owner: string[];

  beforeAll(async () => {
    cluster = await EtcdCluster.start({ members: 3 });
    const identity = path.join(folder, 'identity.txt');
    owner = ['--store', path.join(folder, 'store'), '--key-file', identity, '--cluster', 'three'];
    await runJson(['init', path.join(folder, 'store'), '--generate-identity', identity]);
    await cluster.etcdctl(['put', 'app/state', 'good']);
    await runJson(['backup', ...owner, '--endpoints', cluster.endpoints.join(',')]);
    const clients = await Promise.all([0, 1, 2].map((member) => cluster.createClient(member)));
    for (let i = 0; i < 100; i++) await clients[i % 3]!.put('app/state', `bad ${i}`);
  });
  afterAll(async () => {
    await cluster.stop();
  });

  /**
   * Restores two members from the same snapshot. The first restore generates the cluster token, and the
   * second reuses it. Returns the token.
   */
  async function restoreTwo([first, second]: readonly EtcdMember[]): Promise<string> {
    const initialCluster = cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
    let token: string[] = [];
    for (const member of [first!, second!]) {
      await member.removeData();
      const restored = await runJson<Restored>([
        ...['restore', 'latest', ...owner, '--etcdutl', tools.etcdutl!, '--data-dir', member.dataDir],
        ...['--name', member.name, '--initial-cluster', initialCluster, ...token],
      ]);
      expect(restored.otherMembers[0]!.command).toContain(restored.initialClusterToken);
      token = ['--initial-cluster-token', restored.initialClusterToken];
    }
    await Promise.all([first!.start(), second!.start()]);
    return token[1]!;
  }

  const stateAt = async (member: number): Promise<string> =>
    (await cluster.etcdctl(['get', 'app/state', '--print-value-only'], { member })).stdout.trim();

  it('is rejected by the restored cluster, which keeps its data, even after a second restore of the same snapshot', async () => {
    const [one, two, three] = cluster.members as [EtcdMember, EtcdMember, EtcdMember];
    const tokens = new Set<string>();
    // In the second round, the third member restarts after another restore of the same snapshot.
    for (const time of ['first', 'second']) {
      await Promise.all(cluster.members.map((member) => member.stop()));
      tokens.add(await restoreTwo([one, two]));
      expect(await stateAt(0)).toBe('good');
      await cluster.etcdctl(['put', 'app/new', time], { member: 1 });

      await three.start({ until: 'launched' });
      const isRefused = async (): Promise<boolean> =>
        (await three.readLogTail()).includes('cluster ID mismatch');
      for (const until = Date.now() + 60_000; !(await isRefused()) && Date.now() < until;) await sleep(100);
      expect(await isRefused()).toBe(true);
      // Give the old member's Raft log time to overwrite the restored data, if it can.
      await sleep(5000);
      expect([await stateAt(0), await stateAt(1)]).toEqual(['good', 'good']);
      const written = await cluster.etcdctl(['get', 'app/new', '--print-value-only'], { member: 0 });
      expect(written.stdout.trim()).toBe(time);
    }
    expect(tokens.size).toBe(2);
  });
});
