import { connectEtcd, type EtcdClient, type Member } from '@etcd-kloset/etcd';
import { describeWith, EtcdCluster, type EtcdMember, requireEtcd } from '@etcd-kloset/testing';
import { ID_KEY } from '@etcd-kloset/snapshot-io/testing';
import { createBackupThreads } from '../draft-snapshot.ts';
import { spoolSnapshotStream, type TakenStream } from './spool-snapshot-stream.ts';

await describeWith(requireEtcd('3.5'), 'a follower that falls behind just before it is read', () => {
  let cluster: EtcdCluster;
  let follower: EtcdMember;
  let leader: EtcdMember;
  let client: EtcdClient;
  let streams: string[];
  const said: string[] = [];
  let taken: TakenStream | undefined;

  beforeAll(async () => {
    cluster = await EtcdCluster.start({ members: 3 });
  });
  beforeEach(async () => {
    const leads = (await cluster.waitForLeaderIndex())!;
    leader = cluster.members[leads]!;
    follower = cluster.members[(leads + 1) % 3]!;
    streams = [];
    said.splice(0);
    client = await connectEtcd({
      endpoints: [follower.endpoint, leader.endpoint],
      onlyEndpoints: true,
      commandTimeoutMs: 60_000,
    });
  });
  afterEach(async () => {
    follower.resume();
    client.close();
    await taken?.threads.close();
    await taken?.intake.close();
    taken = undefined;
  });
  afterAll(() => cluster.stop());

  /**
   * Wraps the client to pause the follower after it reports its status and before the next write to the
   * cluster.
   */
  function heldUp(whenBehind: () => void): EtcdClient {
    const statuses: Promise<unknown>[] = [];
    const listed = Promise.withResolvers<undefined>();
    const changed = {
      status: (member: Member) => {
        const status = client.status(member);
        statuses.push(status);
        if (statuses.length === 3) listed.resolve(undefined);
        return status;
      },
      linearizableRevision: async () => {
        await listed.promise;
        await Promise.allSettled(statuses);
        follower.pause();
        const revision = await (
          await cluster.createClient(cluster.members.indexOf(leader))
        ).put('key', 'new');
        whenBehind();
        return revision;
      },
      streamSnapshot: (member: Member, ...rest: [never, never]) => {
        streams.push(member.name);
        return client.streamSnapshot(member, ...rest);
      },
    };
    return new Proxy(client, {
      get: (target, name) => {
        const own: unknown = Reflect.get(name in changed ? changed : target, name);
        return typeof own === 'function' ? (own.bind(target) as unknown) : own;
      },
    });
  }

  async function take(whenBehind: () => void): Promise<TakenStream> {
    taken = await spoolSnapshotStream({
      client: heldUp(whenBehind),
      idKey: ID_KEY,
      makeThreads: createBackupThreads,
      now: () => new Date(),
      note: (sentence) => said.push(sentence),
      warn: (sentence) => said.push(sentence),
      onRevision: () => undefined,
    });
    return taken;
  }

  it('is skipped, and another member is read', async () => {
    const { source, intake, quorumRevision } = await take(() => undefined);
    expect(source.member.name).toBe(leader.name);
    expect(streams).toEqual([leader.name]);
    expect(said.join('\n')).toMatch(
      new RegExp(`${follower.name} is behind: it is at revision \\d+, the cluster`),
    );
    expect(intake.analysis).toMatchObject({ revision: Number(quorumRevision) });
  });

  it('is read if it catches up quickly', async () => {
    const { source, intake, quorumRevision } = await take(() => follower.resume());
    expect(source.member.name).toBe(follower.name);
    expect(streams).toEqual([follower.name]);
    expect(intake.analysis).toMatchObject({ revision: Number(quorumRevision) });
  });
});
