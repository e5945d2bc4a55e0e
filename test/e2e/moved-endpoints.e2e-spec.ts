/* A cluster is restored on a new host, and its address is pointed there while the old etcd keeps running. */
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { backupCluster } from '@etcd-kloset/backup';
import { readChangeLogState, resolveRestorePoint } from '@etcd-kloset/catalog';
import { followCluster } from '@etcd-kloset/change-log';
import { type Cluster, clusterByName, readSegmentOutlines, type SnapshotSummary } from '@etcd-kloset/kloset';
import { computeExpectedHashKV, deriveSnapshotAtRevision, openSnapshot } from '@etcd-kloset/restore';
import {
  describeWith,
  type EtcdClient,
  requireEtcd,
  EtcdCluster,
  RestoredEtcd,
  run,
  TcpProxy,
} from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { runCommand, startCommand } from './support/command.ts';
import { makeTestStore, type TestStore } from './support/test-store.ts';

const MOVED = 'the endpoints now lead to another etcd, so continuous backup moves there';
const CHECK_INTERVAL_MS = 100;

await describeWith(requireEtcd(), 'continuous backup through an address that moves', (tools) => {
  let test: TestStore;
  let cluster: Cluster;
  let oldEtcd: RestoredEtcd;
  let address: TcpProxy;
  let warnings: string[];
  let storeOptions: string[];
  const cleanups: (() => Promise<unknown>)[] = [];

  const getPort = ({ member }: RestoredEtcd): number => Number(new URL(member.endpoint).port);
  const getConnection = () => ({ endpoints: [`127.0.0.1:${address.port}`] });
  const backUp = (): Promise<SnapshotSummary> =>
    backupCluster({ store: test.store, ring: test.owner, cluster: 'prod', connection: getConnection() });
  const resolveNow = () =>
    resolveRestorePoint(cluster, { reference: 'latest', cluster: 'prod', time: 'now' });

  /** Members with the same peer URL get the same ids, although they listen on other ports. */
  async function restoreCopyOf(endpoint: string, peerUrl: string): Promise<RestoredEtcd> {
    const file = path.join(test.folder, 'copy.db');
    await run(tools.etcdctl, ['--endpoints', endpoint, 'snapshot', 'save', file]);
    const flags = ['--initial-advertise-peer-urls', peerUrl, '--initial-cluster', `restored=${peerUrl}`];
    const etcd = await RestoredEtcd.fromFile(tools, file, flags);
    cleanups.push(() => etcd.stop());
    return etcd;
  }

  function follow(endpointCheckIntervalMs: number): () => Promise<void> {
    const stopping = new AbortController();
    const ended = followCluster({
      withStoredCluster: (work) => work(cluster),
      connection: getConnection(),
      takeFullSnapshot: backUp,
      everyMs: 100,
      endpointCheckIntervalMs,
      signal: stopping.signal,
      warn: (sentence) => warnings.push(sentence),
    });
    const stop = (): Promise<void> => {
      stopping.abort();
      return ended;
    };
    cleanups.push(stop);
    return stop;
  }

  /** Writes a key, and waits until `--time now` gives exactly the data of that etcd, without a warning. */
  async function expectFollowed(client: EtcdClient): Promise<void> {
    const revision = Number(await client.put('/last', String(Math.random())));
    const { hash } = await client.hashKV();
    await pollUntil(async () => {
      const point = await resolveNow();
      if (point.at?.revision !== revision || point.warnings.length > 0) return false;
      const base = await openSnapshot(test.store, test.owner, point.snapshot, 'prod');
      return (await computeExpectedHashKV(await deriveSnapshotAtRevision(base, revision), 0)).hash === hash;
    });
  }

  async function migrate(peerUrl: string): Promise<EtcdClient> {
    await expectFollowed(oldEtcd.client);
    const newEtcd = await restoreCopyOf(oldEtcd.member.endpoint, peerUrl);
    address.redirect(getPort(newEtcd));
    for (const key of ['a', 'b', 'c']) await newEtcd.client.put(`/after/${key}`, 'value');
    return newEtcd.client;
  }

  beforeEach(async () => {
    test = await makeTestStore();
    cleanups.push(() => test.remove());
    cluster = clusterByName(test.store, test.owner, 'prod');
    warnings = [];
    const passphraseFile = path.join(test.folder, 'passphrase');
    await writeFile(passphraseFile, 'open sesame', { mode: 0o600 });
    storeOptions = ['--store', test.storeFolder, '--passphrase-file', passphraseFile];
    const original = await EtcdCluster.start();
    cleanups.push(() => original.stop());
    await (await original.createClient()).put('/before', 'value');
    oldEtcd = await restoreCopyOf(original.endpoints[0]!, 'http://127.0.0.1:1');
    address = await TcpProxy.start(getPort(oldEtcd));
    cleanups.push(() => address.close());
    await backUp();
  });

  afterEach(async () => {
    for (const cleanUp of cleanups.splice(0).reverse()) await cleanUp();
  });

  describe.each([
    ['another cluster id', 'http://127.0.0.1:2'],
    ['the same cluster id and member id', 'http://127.0.0.1:1'],
  ])('to an etcd with %s', (_, peerUrl) => {
    it('leaves the old etcd, without waiting for a backup', async () => {
      const stop = follow(CHECK_INTERVAL_MS);
      await expectFollowed(await migrate(peerUrl));
      await stop();
      expect(warnings).toEqual([MOVED]);
    });

    it('records the last time at which the address led to the old etcd', async () => {
      follow(CHECK_INTERVAL_MS);
      const client = await migrate(peerUrl);
      const movedByMs = Date.now();
      await expectFollowed(client);
      const moves = (await readSegmentOutlines(cluster, new Date(1))).flatMap(
        ({ movedAfter }) => movedAfter ?? [],
      );
      expect(moves).toHaveLength(1);
      expect(moves[0]).toBeLessThan(movedByMs);
    });

    it('restores the new etcd although a follower of an earlier release has stayed, and recovers after its restart', async () => {
      const stop = follow(Infinity);
      const client = await migrate(peerUrl);
      const snapshot = await backUp();
      for (const key of ['a', 'b', 'c']) await oldEtcd.client.put(`/abandoned/${key}`, 'value');
      const lastRevision = await oldEtcd.client.put('/abandoned', 'value');
      await pollUntil(async () =>
        (await readSegmentOutlines(cluster, new Date(1))).some(({ to }) => BigInt(to) === lastRevision),
      );
      expect(await resolveNow()).toMatchObject({
        snapshot: snapshot.id,
        at: { revision: snapshot.revision },
        warnings: [expect.stringContaining('a follower has stayed on the etcd of timeline 1')],
      });
      const { stdout } = await runCommand(['restore-points', '--json', ...storeOptions]);
      expect(JSON.parse(stdout)).toMatchObject([
        { currentTimeline: false },
        { currentTimeline: true, to: snapshot.revision },
      ]);
      expect(await readChangeLogState(cluster, snapshot)).toMatchObject({ revision: snapshot.revision });
      await stop();
      const stopRestarted = follow(CHECK_INTERVAL_MS);
      await expectFollowed(client);
      await stopRestarted();
    });
  });

  it('is followed by the command, which the units of `setup` run too', async () => {
    const words = ['follow', '--interval', '1s', '--endpoints', `127.0.0.1:${address.port}`];
    const { process: follower, result } = startCommand([...words, '--cluster', 'prod', ...storeOptions]);
    cleanups.push(() => Promise.resolve(follower.kill('SIGKILL')));
    await expectFollowed(await migrate('http://127.0.0.1:2'));
    follower.kill('SIGTERM');
    expect(await result).toMatchObject({ code: 0, stderr: expect.stringContaining(MOVED) as string });
  });

  it('keeps its watch on a busy etcd, and while the address leads nowhere', async () => {
    follow(1);
    await expectFollowed(oldEtcd.client);
    for (let count = 0; count < 200; count++) await oldEtcd.client.put('/busy', String(count));
    const unused = await TcpProxy.start();
    await unused.close();
    address.redirect(unused.port);
    await sleep(5 * CHECK_INTERVAL_MS);
    await expectFollowed(oldEtcd.client);
    expect(warnings).toEqual([]);
  });
});
