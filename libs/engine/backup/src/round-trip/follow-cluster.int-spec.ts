import { rename, rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  checkStore,
  decodeRowsPayload,
  type Segment,
  listSegments,
  listSnapshots,
  openChunk,
  putSegment,
  readSegment,
  rotateKeys,
  type SnapshotSummary,
} from '@etcd-kloset/kloset';
import { describeWith, type EtcdClient, EtcdCluster, requireEtcd, TcpProxy } from '@etcd-kloset/testing';
import { type ChangeLogGap, followCluster, type FollowOptions } from '@etcd-kloset/change-log';
import { makeTestStore, encodeRow, type TestStore, type Write } from '@etcd-kloset/snapshot-io/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { backupCluster } from '../backup.ts';

/** In ms. */
const EVERY = 200;
/** A watch pauses for up to 16 seconds between two attempts. */
const LIMIT = 40_000;

interface Follower {
  readonly said: string[];
  /** Resolves when it has ended. */
  readonly ended: Promise<void>;
  readonly stop: () => Promise<void>;
}

await describeWith(requireEtcd(), 'continuous backup', () => {
  let etcd: EtcdCluster;
  let writer: EtcdClient;
  let test: TestStore;
  let followers: Follower[];

  beforeEach(async () => {
    [etcd, test] = await Promise.all([EtcdCluster.start(), makeTestStore()]);
    writer = await etcd.createClient();
    followers = [];
  });

  afterEach(async () => {
    await Promise.allSettled(followers.map((each) => each.stop()));
    await Promise.all([etcd.stop(), test.remove()]);
  });

  function backUp(): Promise<SnapshotSummary> {
    const { ring, cluster } = test;
    return backupCluster({
      store: cluster.store,
      ring,
      cluster: 'prod',
      connection: { endpoints: etcd.endpoints },
    });
  }

  function follow(options: Partial<FollowOptions> = {}): Follower {
    const stopping = new AbortController();
    const said: string[] = [];
    const ended = followCluster({
      withStoredCluster: (work) => work(test.cluster),
      connection: { endpoints: etcd.endpoints },
      takeFullSnapshot: backUp,
      everyMs: EVERY,
      signal: stopping.signal,
      note: (sentence) => said.push(sentence),
      warn: (sentence) => said.push(sentence),
      ...options,
    });
    ended.catch(() => undefined);
    const stop = (): Promise<void> => {
      stopping.abort();
      return ended;
    };
    const follower = { said, ended, stop };
    followers.push(follower);
    return follower;
  }

  /** Restarts the cluster without its data. It keeps its members, and therefore its id. */
  async function beginAnew(): Promise<void> {
    const [member] = etcd.members;
    await member!.kill();
    await member!.removeData();
    await member!.start({ extraFlags: ['--initial-cluster', `${member!.name}=${member!.peerUrl}`] });
  }

  async function until(isSo: () => boolean | Promise<boolean>, what: string): Promise<void> {
    const end = Date.now() + LIMIT;
    while (!(await isSo())) {
      if (Date.now() > end)
        throw new Error(`${what}: ${followers.map(({ said }) => said.join('; ')).join(' | ')}`);
      await sleep(20);
    }
  }

  async function stretches(): Promise<Segment[]> {
    return Promise.all((await listSegments(test.cluster)).map(({ id }) => readSegment(test.cluster, id)));
  }

  /** The last revision that the change log reaches from the latest snapshot without a gap. */
  async function reached(): Promise<number> {
    const { snapshots } = await listSnapshots([test.cluster]);
    let held = Math.max(1, snapshots.at(-1)?.summary.revision ?? 0);
    for (const { after, to } of (await stretches()).sort((a, b) => a.after - b.after)) {
      if (after <= held) held = Math.max(held, to);
    }
    return held;
  }

  const untilReached = (revision: bigint): Promise<void> =>
    until(async () => BigInt(await reached()) >= revision, `revision ${revision} is stored`);

  /** `revision/sub key` of all rows in all stretches. */
  async function rows(): Promise<string[]> {
    const { ring, cluster } = test;
    const found = (await stretches()).flatMap(({ chunk }) => {
      const place = { store: ring.store, cluster: cluster.id };
      const opened = openChunk(chunk, (epoch) => ring.dataPrivateKey(epoch), place, 'the chunk');
      const decoded = decodeRowsPayload(opened.decryptIndex(), opened.decryptValues());
      return Array.from(
        { length: decoded.count },
        (_, row) =>
          `${decoded.mainRevision(row)}/${decoded.subRevision(row)} ${Buffer.from(decoded.userKey(row)!).toString()}`,
      );
    });
    return [...new Set(found)].sort();
  }

  it('takes a full snapshot, and then stores every write', async () => {
    await writer.put('0', '1');
    const { said, stop } = follow();
    await until(async () => (await listSnapshots([test.cluster])).snapshots.length === 1, 'a backup');
    const first = await writer.put('a', '1');
    await writer.txn([{ key: 'b', value: '2' }, { key: 'c', value: '3' }, { delete: 'a' }]);
    await untilReached(first + 1n);
    await writer.delete('b', 'd');
    await untilReached(first + 2n);
    await stop();
    expect(await reached()).toBe(Number(first) + 2);
    expect(await rows()).toEqual([
      `${first}/0 a`,
      ...[`${first + 1n}/0 b`, `${first + 1n}/1 c`, `${first + 1n}/2 a`],
      ...[`${first + 2n}/0 b`, `${first + 2n}/1 c`],
    ]);
    const [last, heartbeat] = (await stretches()).slice(-2) as [Segment, Segment];
    expect(last.times.at(-1)![0]).toBe(last.to);
    expect([heartbeat.after, heartbeat.to, heartbeat.previous]).toEqual([last.to, last.to, last.id]);
    // Only a follower that was stopped promises no further segment.
    expect([last.nextRecordBy, heartbeat.nextRecordBy]).toEqual([expect.any(Number), undefined]);
    expect(said.join('\n')).toContain('Taking a full snapshot');
  });

  it('resumes from the store, and stores its buffer when it is stopped', async () => {
    await backUp();
    const first = await writer.put('a', '1');
    await writer.put('a', '2');
    const one = follow();
    await untilReached(first + 1n);
    await one.stop();
    await writer.put('a', '3');
    const other = follow({ everyMs: 60_000 });
    await until(() => other.said.length > 0, 'it begins');
    expect(other.said).toEqual([expect.stringContaining(`after revision ${first + 1n}`)]);
    // A write gets a time only if it is made after the watch has begun.
    await pollUntil(async () =>
      /^etcd_debugging_mvcc_watcher_total [1-9]/m.test(
        await (await fetch(`${etcd.endpoints[0]!}/metrics`)).text(),
      ),
    );
    await writer.put('a', '4');
    // The test cannot observe when the follower has received the write.
    await sleep(1000);
    await other.stop();
    const all = (await stretches()).sort((a, b) => a.after - b.after);
    const [before, behind] = [Number(first) - 1, Number(first) + 1];
    // The segments do not overlap.
    expect(all.map(({ after }) => after)).toEqual([before, ...all.slice(0, -1).map(({ to }) => to)]);
    expect(all.at(-1)!.to).toBe(behind + 2);
    // Each segment has the checksum of the row before it. An empty cluster has no such row.
    const rowsBefore = all.map((each) => typeof each.before);
    expect(rowsBefore).toEqual(['undefined', ...all.slice(1).map(() => 'number')]);
    // Writes that were made while no follower ran have no write time.
    const dated = all.flatMap(({ times }) => times.map(([revision]) => revision));
    expect(dated).toEqual([behind + 2]);
    expect((await listSnapshots([test.cluster])).snapshots).toHaveLength(1);
  });

  it("is compared with etcd's rows by the next backup", async () => {
    await backUp();
    const { stop } = follow();
    await writer.put('a', '1');
    await writer.txn([{ key: 'b', value: '2' }, { delete: 'a' }]);
    await untilReached(await writer.put('a', '3'));
    await stop();
    expect((await backUp()).warnings).toEqual([]);
    const { etcdCluster, to, times } = (await stretches()).at(-1)!;
    const put = async (writes: readonly Write[]): Promise<void> => {
      const rows = writes.map((write) => Buffer.concat(encodeRow(write)));
      const raw = {
        bytes: Buffer.concat(rows),
        lengths: Uint32Array.from(rows, ({ length }) => length),
        tombstones: new Uint8Array(rows.length),
      };
      await putSegment(
        test.cluster,
        { etcdCluster, after: writes[0]!.main - 1, to: writes.at(-1)!.main, times },
        raw,
        new Date(),
      );
    };
    const missed = async (): Promise<unknown[]> =>
      (await stretches()).flatMap((each) => (each.missed ? [each.missed] : []));
    // After a rollback, the last row differs as well.
    await put([{ main: to, key: 'a', value: '4' }]);
    expect((await backUp()).warnings).toEqual([
      expect.stringContaining(`from revision ${to} to ${to} differs from the data in etcd. A restore`),
    ]);
    expect(await missed()).toEqual([]);
    const last = Number(await writer.put('c', 'right'));
    await put([
      { main: to, key: 'a', value: '4' },
      { main: last, key: 'c', value: 'right' },
    ]);
    expect((await backUp()).warnings).toContainEqual(
      expect.stringContaining('no longer used for restore points'),
    );
    expect(await missed()).toEqual([[to - 1, last + 1]]);
  });

  it('continues when one of two followers stops', async () => {
    await backUp();
    const [one, other] = [follow(), follow()];
    await untilReached(await writer.put('a', '1'));
    await one.stop();
    await untilReached(await writer.put('a', '2'));
    await other.stop();
    expect(await rows()).toHaveLength(2);
  });

  it('buffers changes while the store is unavailable', async () => {
    await backUp();
    const { said, stop } = follow();
    await untilReached(await writer.put('a', '1'));
    await rename(test.folder, `${test.folder}-away`);
    await writer.put('a', '2');
    await until(() => said.some((each) => each.includes('the store is unavailable')), 'it is told');
    await writer.put('a', '3');
    await rename(`${test.folder}-away`, test.folder);
    await untilReached(await writer.put('a', '4'));
    await stop();
    expect(await rows()).toHaveLength(4);
    expect(said.filter((each) => each.includes('the store is'))).toEqual([
      expect.stringContaining('is unavailable'),
      expect.stringContaining('is available again'),
    ]);
  });

  it('takes a full snapshot if etcd compacted changes before they were read', async () => {
    await backUp();
    const one = follow();
    await untilReached(await writer.put('a', '1'));
    await one.stop();
    await writer.put('a', '2');
    await writer.compact(await writer.put('a', '3'), true);
    const other = follow();
    await until(async () => (await listSnapshots([test.cluster])).snapshots.length === 2, 'a backup');
    await untilReached(await writer.put('a', '4'));
    await other.stop();
    expect(other.said.join('\n')).toMatch(/compacted.* Taking a full snapshot/);
  });

  it.each([
    ['a gap if a backup was taken after the compaction', '3', true],
    ['no gap if that backup still has all changes', '2', false],
  ])('resumes from a later snapshot, and reports %s', async (_, compactedValue, hasGap) => {
    await backUp();
    const one = follow();
    const logged = await writer.put('a', '1');
    await untilReached(logged);
    await one.stop();
    for (const value of ['2', '3', '4']) {
      const revision = await writer.put('a', value);
      if (value === compactedValue) await writer.compact(revision, true);
    }
    await backUp();
    const gaps: ChangeLogGap[] = [];
    const { said } = follow({ onGap: (gap) => gaps.push(gap) });
    await until(() => said.length > 0, 'it begins');
    expect(said[0]).toContain('resuming');
    expect(gaps.map(({ after }) => after)).toEqual(hasGap ? [Number(logged)] : []);
  });

  it('takes a full snapshot if the store has only an empty cluster, and etcd compacted its first writes', async () => {
    await backUp();
    await writer.put('a', '1');
    await writer.compact(await writer.put('a', '2'), true);
    const { said } = follow();
    await until(async () => (await listSnapshots([test.cluster])).snapshots.length === 2, 'a backup');
    await untilReached(await writer.put('a', '3'));
    expect(said[0]).toMatch(/compacted the changes after revision 1\. Taking a full snapshot/);
  });

  it('takes a full snapshot at its start if the latest snapshot has lost its chunks', async () => {
    await writer.put('a', '1');
    await backUp();
    await rm(`${test.folder}/clusters/${test.cluster.id}/chunks`, { recursive: true });
    const { said } = follow();
    await until(async () => (await listSnapshots([test.cluster])).snapshots.length === 2, 'a backup');
    expect(said[0]).toContain('no usable base snapshot');
  });

  it('takes a full snapshot when the cluster has lost its data, and does not resume the old timeline', async () => {
    await backUp();
    const one = follow();
    for (let i = 0; i < 10; i++) await writer.put('a', `old ${i}`);
    await untilReached(await writer.put('a', 'the last one'));
    await beginAnew();
    await until(async () => (await listSnapshots([test.cluster])).snapshots.length === 2, 'a backup');
    const last = await writer.put('a', 'new');
    expect(last).toBeLessThan(10n);
    await until(async () => (await stretches()).at(-1)!.to === Number(last), 'it is followed');
    await one.stop();
    const other = follow();
    await until(() => other.said.length > 0, 'it begins');
    expect(other.said).toEqual([expect.stringContaining(`after revision ${last}`)]);
  });

  it('takes a full snapshot when a rollback reused the last stored revision', async () => {
    let last = await writer.put('a', 'of the snapshot');
    await backUp();
    for (const isFollowed of [false, true]) {
      if (isFollowed) {
        const one = follow();
        last = await writer.put('a', 'followed');
        await untilReached(last);
        await one.stop();
      }
      const before = (await listSnapshots([test.cluster])).snapshots.length;
      await beginAnew();
      while ((await writer.put('b', 'other')) <= last);
      const other = follow();
      await until(async () => (await listSnapshots([test.cluster])).snapshots.length > before, 'a backup');
      await other.stop();
      expect(other.said.join('\n')).toMatch(
        /differs from the stored data: it has been restored, or has lost its data.*Taking a full snapshot/,
      );
    }
  });

  it('starts a timeline when a rollback changed only the second row of the last transaction', async () => {
    const writeTransaction = (value: string): Promise<bigint> =>
      writer.txn([
        { key: 'a', value: 'same' },
        { key: 'b', value },
      ]);
    await writeTransaction('undone');
    await backUp();
    await beginAnew();
    await writeTransaction('current');
    const follower = follow();
    await until(async () => (await listSnapshots([test.cluster])).snapshots.length === 2, 'a backup');
    expect(follower.said.join('\n')).toMatch(
      /differs from the stored data: it has been restored, or has lost its data.*Taking a full snapshot/,
    );
    const { snapshots } = await listSnapshots([test.cluster]);
    expect(snapshots.map(({ summary }) => summary.etcd.timeline)).toEqual([1, 2]);
  });

  it("stores a retraction when a key's version shows that a write was omitted", async () => {
    await backUp();
    const proxy = await TcpProxy.start(Number(etcd.members[0]!.address.split(':')[1]));
    const gaps: ChangeLogGap[] = [];
    const connection = { endpoints: [`http://127.0.0.1:${proxy.port}`], onlyEndpoints: true };
    const { stop } = follow({ connection, onGap: (gap) => gaps.push(gap) });
    try {
      // A reconnection compares the last 16 revisions, so the difference must be older.
      const later = Array.from({ length: 16 }, () => 'last');
      for (const key of ['a', 'left out', ...later]) await writer.put(key, '');
      await untilReached(await writer.put('last', ''));
      // To the follower this looks like the same cluster with a different write at revision 3.
      proxy.interruptNetwork('drop');
      await beginAnew();
      for (const key of ['a', 'a', ...later, 'last', 'a']) await writer.put(key, '');
      await proxy.endNetworkInterruption();
      await until(async () => (await listSnapshots([test.cluster])).snapshots.length === 2, 'a backup');
      await untilReached(await writer.put('a', ''));
      await stop();
    } finally {
      await proxy.close();
    }
    expect(gaps).toEqual([
      { after: 2, reason: expect.stringContaining('between revisions 2 and 21') as string },
    ]);
    const checked = await checkStore(test.cluster.store, { ring: test.ring });
    expect(checked.gaps).toContainEqual({ cluster: test.cluster.id, after: 2, to: 20 });
  });

  it('fails when its key was revoked, or when the base snapshot fails', async () => {
    const error = new Error('no room');
    await expect(follow({ takeFullSnapshot: () => Promise.reject(error) }).ended).rejects.toBe(error);
    await backUp();
    await rotateKeys(test.cluster.store, test.bundle);
    await expect(follow().ended).rejects.toMatchObject({ code: 'key.ended' });
    expect(await stretches()).toEqual([]);
  });
});
