import { createServer, type AddressInfo } from 'node:net';
import {
  describeWith,
  EtcdCluster,
  READER,
  requireEtcd,
  ROOT,
  testedEtcdVersions,
} from '@etcd-kloset/testing';
import { probeCluster, type ClusterProbe } from './probe-cluster.ts';

for (const version of testedEtcdVersions()) {
  await describeWith(requireEtcd(version), `the probe of a cluster of etcd ${version}`, (tools) => {
    let cluster: EtcdCluster;
    beforeAll(async () => {
      cluster = await EtcdCluster.start({
        version,
        members: 3,
        learners: 1,
        flags: ['--quota-backend-bytes=4000000'],
      });
      const client = await cluster.createClient();
      for (let i = 0; i < 10; i++) await client.put(`/k/${i}`, 'v');
    });
    afterAll(() => cluster.stop());

    const probe = (
      auth?: { user: string; password: string },
      commandTimeoutMs = 60_000,
    ): Promise<ClusterProbe> =>
      probeCluster({ endpoints: cluster.endpoints, auth, dialTimeoutMs: 60_000, commandTimeoutMs });
    const byName = ({ members }: ClusterProbe) => new Map(members.map((member) => [member.name, member]));

    it('reports the status of every member and of the cluster', async () => {
      let leads: number | undefined;
      let found: ClusterProbe;
      // On a busy machine, the leader may change during the probe.
      do {
        leads = await cluster.waitForLeaderIndex();
        found = await probe();
      } while ((await cluster.waitForLeaderIndex()) !== leads);
      expect(found).toMatchObject({ quorum: true, alarms: [], errors: [] });
      expect(found.clusterId).toMatch(/^[0-9a-f]+$/);
      expect(found.members.map(({ name, learner }) => [name, learner])).toEqual([
        ['learner-4', true],
        ['member-1', false],
        ['member-2', false],
        ['member-3', false],
      ]);
      const leader = cluster.members[leads!]!.name;
      for (const { id, name, status, error, alarms, clientUrls } of found.members) {
        expect([error, alarms]).toEqual([undefined, []]);
        expect(clientUrls).toEqual([cluster.members.find((each) => each.name === name)!.endpoint]);
        expect(status).toMatchObject({ errors: [], leader: found.leader });
        // A new cluster starts with the previous storage version, and members report it only after a while.
        if (status!.storageVersion !== undefined) expect(status!.storageVersion).toMatch(/^3\.[5-7]\.0$/);
        expect(status!.version).toBe(tools.version);
        expect(status!.dbSize).toBeGreaterThanOrEqual(status!.dbSizeInUse);
        expect(status!.dbSizeInUse).toBeGreaterThan(0);
        expect(status!.raftAppliedIndex).toBeGreaterThan(10);
        expect(status!.revision).toBeGreaterThanOrEqual(11);
        expect(status!.leads).toBe(name === leader);
        expect(id === found.leader).toBe(name === leader);
      }
      expect(found.revision).toBeGreaterThanOrEqual(11);
      // The result must be serialisable, because the API returns it unchanged.
      expect(JSON.parse(JSON.stringify(found))).toMatchObject({ quorum: true });
    });

    it('reports why a stopped member does not answer, and still reports the others', async () => {
      const down = cluster.members[2]!;
      await down.stop();
      try {
        // The stopped member may have been the leader.
        await cluster.waitForLeaderIndex();
        const found = await probe();
        expect(found.quorum).toBe(true);
        const { status, error } = byName(found).get(down.name)!;
        expect(status).toBeUndefined();
        expect(error).toMatchObject({ code: 'etcd.unreachable', message: expect.any(String) as string });
        expect(byName(found).get('member-1')!.status).toBeDefined();
      } finally {
        await down.start();
      }
    });

    it('reports a lost quorum, and everything that can be read without one', async () => {
      const [, second, third] = cluster.members;
      await Promise.all([second!.kill(), third!.kill()]);
      try {
        // The remaining member may still consider itself the leader, and let calls time out.
        const found = await probe(undefined, 5000);
        expect(found).toMatchObject({ quorum: false, revision: undefined, alarms: undefined });
        expect(found.errors).toHaveLength(2);
        expect(byName(found).get('member-1')!.status?.version).toBe(tools.version);
        expect(byName(found).get('member-2')!.error?.code).toBe('etcd.unreachable');
      } finally {
        await Promise.all([second!.start(), third!.start()]);
      }
    });

    it('reports an alarm on the member that raised it', async () => {
      const client = await cluster.createClient();
      let said = '';
      for (let i = 0; !said.includes('database space exceeded'); i++) {
        await client.put(`/full/${i}`, Buffer.alloc(500_000, i)).catch((error: unknown) => {
          said = String(error);
        });
      }
      const found = await probe();
      expect(found.alarms!.length).toBeGreaterThan(0);
      for (const { memberId, type } of found.alarms!) {
        expect(type).toBe('NOSPACE');
        expect(found.members.find(({ id }) => id === memberId)!.alarms).toEqual(['NOSPACE']);
      }
    });

    it('reports what it can for a user without read permissions', async () => {
      await cluster.etcdctl(['alarm', 'disarm']);
      for (const args of [
        ['user', 'add', `${ROOT.name}:${ROOT.password}`],
        ['user', 'grant-role', ROOT.name, 'root'],
        ['user', 'add', `${READER.name}:${READER.password}`],
        ['auth', 'enable'],
      ])
        // An etcd 3.4 learner does not forward these requests.
        await cluster.etcdctl(args, { member: 0 });
      const found = await probe({ user: READER.name, password: READER.password });
      expect(found).toMatchObject({ quorum: true, revision: undefined, alarms: [] });
      expect(found.errors.map(({ code }) => code)).toEqual(['etcd.permission-denied']);
      for (const { status, error } of found.members)
        expect((status === undefined) === (error !== undefined)).toBe(true);
      const all = await probe({ user: ROOT.name, password: ROOT.password });
      expect(all).toMatchObject({ quorum: true, errors: [] });
    });
  });
}

describe('the probe of an endpoint that is not a cluster', () => {
  it("fails with the endpoint's error", async () => {
    await expect(probeCluster({ endpoints: ['127.0.0.1:1'] })).rejects.toMatchObject({
      code: 'etcd.unreachable',
    });
  });

  it('can be aborted while the endpoint does not answer', async () => {
    const controller = new AbortController();
    const reason = new Error('aborted');
    const server = createServer((socket) => {
      socket.on('error', () => undefined);
      controller.abort(reason);
    }).listen(0, '127.0.0.1');
    await new Promise((resolve) => server.once('listening', resolve));
    const { port } = server.address() as AddressInfo;
    const connection = { endpoints: [`127.0.0.1:${port}`], dialTimeoutMs: 100_000 };
    await expect(probeCluster(connection, controller.signal)).rejects.toBe(reason);
    server.close();
  });
});
