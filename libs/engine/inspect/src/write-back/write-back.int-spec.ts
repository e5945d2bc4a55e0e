import { setTimeout as sleep } from 'node:timers/promises';
import { connectEtcd, type EtcdClient as Client, EtcdError } from '@etcd-kloset/etcd';
import {
  describeWith,
  type EtcdClient,
  EtcdCluster,
  requireEtcd,
  testedEtcdVersions,
} from '@etcd-kloset/testing';
import { type ClusterView, viewCluster } from '../keys/view-cluster.ts';
import {
  findSelectedKeysInBothViews,
  planWriteBack,
  skipChangedKeys,
  type WriteBackChoices,
  type WriteBackPlan,
} from './plan-write-back.ts';
import { writeBack, type WriteBackOptions, type WriteOutcome } from './write-back.ts';

const RESTORE_LEASED: WriteBackChoices = { restoresLeased: () => true };

for (const version of testedEtcdVersions()) {
  await describeWith(requireEtcd(version), `write-back (etcd ${version})`, () => {
    let cluster: EtcdCluster;
    let etcd: EtcdClient;
    let client: Client;
    const views: ClusterView[] = [];

    beforeAll(async () => {
      cluster = await EtcdCluster.start({ version });
      etcd = await cluster.createClient();
      client = await connectEtcd({ endpoints: cluster.endpoints });
    });
    afterAll(async () => {
      await Promise.all(views.map((view) => view.close()));
      client.close();
      await cluster.stop();
    });

    async function view(): Promise<ClusterView> {
      const opened = await viewCluster({ endpoints: cluster.endpoints });
      views.push(opened);
      return opened;
    }
    async function plan(
      then: ClusterView,
      prefix: string,
      choices?: WriteBackChoices,
    ): Promise<WriteBackPlan> {
      const now = await view();
      const pairs = await findSelectedKeysInBothViews(then, now, [
        { key: Buffer.from(prefix), isPrefix: true },
      ]);
      return planWriteBack(then, now, pairs, choices);
    }
    async function write(
      then: ClusterView,
      { writes }: WriteBackPlan,
      options: Partial<WriteBackOptions> = {},
    ): Promise<Map<string, WriteOutcome>> {
      const outcomes = new Map<string, WriteOutcome>();
      await writeBack(client, then, writes, {
        ...options,
        onOutcome(pairs, outcome) {
          for (const { latin1Key } of pairs) outcomes.set(latin1Key, outcome);
          options.onOutcome?.(pairs, outcome);
        },
      });
      return outcomes;
    }
    async function readAllValues(prefix: string): Promise<Record<string, string>> {
      const { kvs } = await etcd.range(prefix, { rangeEnd: `${prefix}\xff` });
      return Object.fromEntries(kvs.map(({ key, value }) => [key.toString(), value.toString()]));
    }

    it('restores only missing keys, unless asked to overwrite or delete others', async () => {
      for (const key of ['a/gone', 'a/other', 'a/same']) await etcd.put(key, 'then');
      const then = await view();
      await etcd.delete('a/gone');
      await etcd.put('a/other', 'now');
      await etcd.put('a/same', 'then');
      await etcd.put('a/new', 'now');

      const careful = await plan(then, 'a/');
      expect([careful.writes, careful.left].map((pairs) => pairs.map(({ latin1Key }) => latin1Key))).toEqual([
        ['a/gone'],
        ['a/new', 'a/other'],
      ]);
      expect(careful.same).toBe(1);
      await write(then, careful);
      expect(await readAllValues('a/')).toEqual({
        'a/gone': 'then',
        'a/new': 'now',
        'a/other': 'now',
        'a/same': 'then',
      });
      await write(then, await plan(then, 'a/', { overwrite: true, deleteExtra: true }));
      expect(await readAllValues('a/')).toEqual({ 'a/gone': 'then', 'a/other': 'then', 'a/same': 'then' });
    });

    it('never overwrites a concurrent write, and reports each key that it skipped', async () => {
      const keys = Array.from({ length: 400 }, (_, i) => `race/${i}`);
      const putAll = async (value: string): Promise<void> => {
        for (let from = 0; from < keys.length; from += 100)
          await etcd.txn(keys.slice(from, from + 100).map((key) => ({ key, value })));
      };
      await putAll('then');
      const then = await view();
      await putAll('now');
      await etcd.delete('race/7');
      const planned = await plan(then, 'race/', { overwrite: true });
      const seen = new Map(
        planned.writes.map(({ latin1Key, liveEntry }) => [latin1Key, liveEntry?.modRevision]),
      );

      await etcd.put('race/7', 'theirs');
      await etcd.delete('race/8');
      let isWriting = true;
      const others = [1, 2, 3].map(async (step) => {
        for (let i = step; isWriting; i += 7) await etcd.put(keys[i % keys.length]!, 'theirs');
      });
      const outcomes = await write(then, planned);
      isWriting = false;
      await Promise.all(others);

      expect(outcomes.size).toBe(keys.length);
      expect([outcomes.get('race/7'), outcomes.get('race/8')]).toEqual(['changed', 'changed']);
      const looked = await view();
      const wrong: string[] = [];
      for (const key of keys) {
        const versions = await looked.listKeyVersions(Buffer.from(key));
        const ours: number[] = [];
        await looked.readValues(versions, (at, value) => {
          if (Buffer.from(value).toString() === 'then') ours.push(at);
        });
        // Version 0 is the original write, not a write-back.
        const at = ours.sort((a, b) => a - b).at(-1) ?? 0;
        const isOurs = at > 0 && versions[at - 1]!.modRevision === seen.get(key);
        if (isOurs !== (outcomes.get(key) === 'written')) wrong.push(key);
      }
      expect(wrong).toEqual([]);
    });

    it('finishes the current transaction when interrupted, and can continue from there', async () => {
      const keys = Array.from({ length: 300 }, (_, i) => ({ key: `stop/${i}`, value: 'then' }));
      for (let from = 0; from < 300; from += 100) await etcd.txn(keys.slice(from, from + 100));
      const then = await view();
      await etcd.delete('stop/', 'stop0');
      const stop = new AbortController();
      let reported = 0;
      const interrupted = write(then, await plan(then, 'stop/'), {
        signal: stop.signal,
        onOutcome(pairs) {
          reported += pairs.length;
          stop.abort(new Error('enough'));
        },
      });
      await expect(interrupted).rejects.toThrow('enough');
      expect(reported).toBe(128);
      const rest = await plan(then, 'stop/');
      expect([rest.same, rest.writes.length]).toEqual([128, 172]);
    });

    it('skips on resume the keys that others wrote before the oldest revision of the backup', async () => {
      for (const key of ['late/ours', 'late/theirs']) await etcd.put(key, 'then');
      const then = await view();
      await etcd.put('late/theirs', 'now');
      const lookedAt = Number(await etcd.put('late/ours', 'now'));
      await etcd.put('late/theirs', 'newer');
      const seen = await view();
      const planned = await plan(then, 'late/', { overwrite: true });
      const choices = [{ key: Buffer.from('late/'), isPrefix: true }];
      const { writes, changed } = await skipChangedKeys(planned, lookedAt, seen, choices);
      expect([writes, changed].map((pairs) => pairs.map(({ latin1Key }) => latin1Key))).toEqual([
        ['late/ours'],
        ['late/theirs'],
      ]);
    });

    it('reports a key that is too large for the members, and writes the others', async () => {
      const large = await EtcdCluster.start({ version, flags: ['--max-request-bytes=4000000'] });
      const source = await large.createClient();
      for (const [i, bytes] of [900_000, 2_000_000, 900_000].entries())
        await source.put(`large/${i}`, Buffer.alloc(bytes));
      const then = await viewCluster({ endpoints: large.endpoints });
      try {
        expect(Object.fromEntries(await write(then, await plan(then, 'large/')))).toEqual({
          'large/0': 'written',
          'large/1': 'too large',
          'large/2': 'written',
        });
      } finally {
        await then.close();
        await large.stop();
      }
    });

    it('skips a missing key that had a lease, unless it is selected', async () => {
      const lease = await etcd.grantLease(3600);
      await etcd.put('service/config', 'then');
      for (const key of ['service/leader', 'service/member']) await etcd.put(key, 'then', lease);
      const then = await view();
      await etcd.delete('service/', 'service0');
      const pairs = await findSelectedKeysInBothViews(then, await view(), [
        { key: Buffer.from('service/'), isPrefix: true },
      ]);
      // A live etcd 3.7 reports the leases only with the values. A snapshot always has them.
      await then.readValues(
        pairs.map((pair) => pair.backupEntry!),
        () => undefined,
      );
      const planned = await planWriteBack(then, await view(), pairs, {
        restoresLeased: (key) => key === 'service/member',
      });
      expect(
        [planned.writes, planned.skippedLeased, planned.left].map((each) =>
          each.map(({ latin1Key }) => latin1Key),
        ),
      ).toEqual([['service/config', 'service/member'], ['service/leader'], []]);
      await write(then, await planWriteBack(then, await view(), pairs));
      expect(await readAllValues('service/')).toEqual({ 'service/config': 'then' });
    });

    it('gives an overwritten key the lease that it had in the backup, or none', async () => {
      const [original, later] = [await etcd.grantLease(3600), await etcd.grantLease(3600)];
      for (const key of ['keep/attached', 'keep/only-attached']) await etcd.put(key, 'then');
      for (const key of ['keep/detached', 'keep/moved', 'keep/registered-again'])
        await etcd.put(key, 'then', original);
      const then = await view();
      for (const key of ['keep/attached', 'keep/moved']) await etcd.put(key, 'now', later);
      for (const key of ['keep/only-attached', 'keep/registered-again']) await etcd.put(key, 'then', later);
      await etcd.put('keep/detached', 'then');
      await write(then, await plan(then, 'keep/', { overwrite: true }), { leases: new Map() });
      const { kvs } = await etcd.range('keep/', { rangeEnd: 'keep0' });
      expect(kvs.map(({ key, value, lease }) => [String(key), String(value), lease])).toEqual([
        ['keep/attached', 'then', 0n],
        ['keep/detached', 'then', original],
        ['keep/moved', 'then', original],
        ['keep/only-attached', 'then', 0n],
        ['keep/registered-again', 'then', later],
      ]);
      const permanent = { overwrite: true, makePermanent: true };
      await write(then, await plan(then, 'keep/', permanent));
      expect(await plan(then, 'keep/', permanent)).toMatchObject({ writes: [], same: 5 });
    });

    it('reattaches the original lease if it still exists, and otherwise grants it again', async () => {
      const [alive, gone] = [await etcd.grantLease(3600), await etcd.grantLease(3600)];
      for (const [key, lease] of [
        ['lease/alive', alive],
        ['lease/gone', gone],
      ] as const)
        await etcd.put(key, 'then', lease);
      const then = await view();
      await etcd.delete('lease/alive');
      await etcd.revokeLease(gone);
      await write(then, await plan(then, 'lease/', RESTORE_LEASED));
      const leasesNow = async (): Promise<bigint[]> =>
        (await etcd.range('lease/', { rangeEnd: 'lease0' })).kvs.map(({ lease }) => lease);
      expect(await leasesNow()).toEqual([0n, 0n]);
      await etcd.delete('lease/', 'lease0');
      const planned = await plan(then, 'lease/', RESTORE_LEASED);
      // Set the leases as a snapshot would report them. A live etcd 3.7 omits them.
      for (const [at, lease] of [alive, gone].entries())
        Object.assign(planned.writes[at]!.backupEntry!, { lease });
      await write(then, planned, { leases: new Map([[gone, 77]]) });
      expect(await leasesNow()).toEqual([alive, gone]);
      expect(await client.leaseTimeToLive(alive)).toBeGreaterThan(1000);
      expect(await client.leaseTimeToLive(gone)).toBeLessThanOrEqual(77);

      // While a lease is expiring, etcd can neither attach it nor grant its id again.
      const ending = await etcd.grantLease(1);
      await etcd.delete('lease/alive');
      while ((await client.leaseTimeToLive(ending)) !== undefined) await sleep(50);
      const again = await plan(then, 'lease/', RESTORE_LEASED);
      for (const { backupEntry: before } of again.writes) Object.assign(before!, { lease: ending });
      await write(then, again, { leases: new Map([[ending, 55]]) });
      expect(await leasesNow()).toEqual([ending, gone]);

      // The lease is granted, but the response is lost.
      await etcd.revokeLease(gone);
      const grant = client.grantLease.bind(client);
      const granting = jest.spyOn(client, 'grantLease').mockImplementationOnce(async (id, seconds) => {
        await grant(id, seconds);
        throw new EtcdError('etcd.unreachable', 'The answer got lost.');
      });
      const lost = await plan(then, 'lease/', RESTORE_LEASED);
      for (const { backupEntry: before } of lost.writes) Object.assign(before!, { lease: gone });
      await write(then, lost, { leases: new Map([[gone, 77]]) });
      granting.mockRestore();
      expect(await leasesNow()).toEqual([ending, gone]);
    });
  });
}

await describeWith(requireEtcd(), 'write-back to a cluster with several members', () => {
  it('writes every key exactly once although the connected member dies', async () => {
    const cluster = await EtcdCluster.start({ members: 3, fsync: false });
    const leader = (await cluster.waitForLeaderIndex())!;
    const etcd = await cluster.createClient(leader);
    // Writes go to the first endpoint. Make it a follower, because an election would take seconds.
    const first = (leader + 1) % 3;
    const endpoints = [first, leader, leader + 2].map((at) => cluster.endpoints[at % 3]!);
    const client = await connectEtcd({ endpoints });
    const views: ClusterView[] = [];
    try {
      const keys = Array.from({ length: 1000 }, (_, i) => ({ key: `many/${i}`, value: 'then' }));
      for (let from = 0; from < keys.length; from += 100) await etcd.txn(keys.slice(from, from + 100));
      views.push(await viewCluster({ endpoints: endpoints.slice(1) }));
      await etcd.delete('many/', 'many0');
      views.push(await viewCluster({ endpoints: endpoints.slice(1) }));
      const [then, now] = views as [ClusterView, ClusterView];
      const pairs = await findSelectedKeysInBothViews(then, now, [
        { key: Buffer.from('many/'), isPrefix: true },
      ]);
      const { writes } = await planWriteBack(then, now, pairs);
      const outcomes: WriteOutcome[] = [];
      let killed: Promise<void> | undefined;
      await writeBack(client, then, writes, {
        onOutcome(written, outcome) {
          outcomes.push(...written.map(() => outcome));
          killed ??= cluster.members[first]!.kill();
        },
      });
      await killed;
      expect(outcomes).toEqual(keys.map(() => 'written'));
      const { kvs } = await etcd.range('many/', { rangeEnd: 'many0' });
      expect(kvs.filter(({ version, value }) => version === 1n && value.toString() === 'then')).toHaveLength(
        keys.length,
      );
    } finally {
      await Promise.all(views.map((view) => view.close()));
      client.close();
      await cluster.stop();
    }
  });
});
