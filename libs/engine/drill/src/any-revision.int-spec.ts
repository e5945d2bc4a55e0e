import { rm } from 'node:fs/promises';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isKlosetError } from '@etcd-kloset/errors';
import {
  describeWith,
  type EtcdClient,
  EtcdCluster,
  isExtendedRun,
  requireEtcd,
  RestoredEtcd,
  testedEtcdVersions,
} from '@etcd-kloset/testing';
import { backupCluster } from '@etcd-kloset/backup';
import { type KeyEntry, viewFile } from '@etcd-kloset/inspect';
import {
  deriveSnapshotAtRevision,
  openSnapshot,
  computeExpectedHashKV,
  restoreToFile,
} from '@etcd-kloset/restore';
import { type OpenedSnapshot } from '@etcd-kloset/snapshot-io';
import {
  makeTestStore,
  RandomWrites,
  createSeededRandom,
  type TestStore,
} from '@etcd-kloset/snapshot-io/testing';
import { followCluster } from '@etcd-kloset/change-log';
import { disableAuthAndReadRows } from './verify-restored-data.ts';

const EVERY_MS = 400;
/** The extended run restores every revision. A hash covers all rows since the compaction, so a sample also finds a wrong row. */
const REVISION_STEP = isExtendedRun() ? 1 : 7;

/** A member's state at its current revision. */
interface State {
  readonly revision: number;
  readonly compactRevision: number;
  readonly hash: number;
  readonly keys: readonly (readonly [key: string, value: string])[];
}

async function readState(client: EtcdClient): Promise<State> {
  const { kvs, revision } = await client.range('\0', { rangeEnd: '\0' });
  const { hash, compactRevision } = await client.hashKV(revision);
  const keys = kvs.map(({ key, value }) => [String(key), String(value)] as const);
  return { revision: Number(revision), compactRevision: Math.max(0, Number(compactRevision)), hash, keys };
}

for (const version of testedEtcdVersions()) {
  await describeWith(
    requireEtcd(version),
    `point-in-time recovery of a random history (etcd ${version})`,
    (tools) => {
      let etcd: EtcdCluster;
      let test: TestStore;
      let snapshot: OpenedSnapshot;
      /** By revision. */
      const states = new Map<number, State>();
      /** Revisions written well after the follower had seen the preceding compaction. */
      const settled: number[] = [];

      beforeAll(async () => {
        [etcd, test] = await Promise.all([EtcdCluster.start({ version, members: 3 }), makeTestStore()]);
        const { ring, cluster } = test;
        const connection = { endpoints: etcd.endpoints };
        const writing = ((await etcd.waitForLeaderIndex())! + 1) % 3;
        const writer = await etcd.createClient(writing);
        const writes = new RandomWrites(writer, { random: createSeededRandom(30), transactionShare: 0.3 });
        await writes.write(60);
        const { id } = await backupCluster({ store: cluster.store, ring, cluster: 'prod', connection });
        snapshot = await openSnapshot(cluster.store, ring, id);
        const ending = new AbortController();
        const following = followCluster({
          connection,
          everyMs: EVERY_MS,
          signal: ending.signal,
          withStoredCluster: (work) => work(cluster),
          takeFullSnapshot: () => Promise.reject(new Error('the follower has missed something')),
        });
        const write = async (times: number): Promise<number> => {
          let state: State | undefined;
          for (let i = 0; i < times; i++) {
            await writes.write(1);
            state = await readState(writer);
            if (!states.has(state.revision)) states.set(state.revision, state);
          }
          return state!.revision;
        };
        /** Keeps writing until a restore point that satisfies the predicate is available. */
        const writeUntil = async (isSo: (restorePoint: OpenedSnapshot) => boolean): Promise<number> => {
          for (;;) {
            const revision = await write(3);
            let restorePoint: OpenedSnapshot | undefined;
            while (restorePoint === undefined) {
              await Promise.race([sleep(EVERY_MS / 4), following]);
              restorePoint = await deriveSnapshotAtRevision(snapshot, revision).catch((error: unknown) => {
                if (isKlosetError(error) && error.code === 'moment.ahead') return undefined;
                throw error;
              });
            }
            if (isSo(restorePoint)) return revision;
          }
        };
        // Kill each of the other members once, so that both the watched member and the leader fail.
        for (const member of etcd.members.filter((_, at) => at !== writing)) {
          await write(50);
          await member.kill();
          await etcd.members[writing]!.waitUntil('healthy');
          await write(50);
          await member.start();
          const compacted = (await writeUntil(() => true)) - 25;
          await writer.compact(BigInt(compacted), true);
          await writer.defragment();
          settled.push(await writeUntil(({ summary }) => summary.compactRevision === compacted));
        }
        await write(50);
        settled.push(await writeUntil(() => true));
        ending.abort();
        await following;
      }, 180_000);
      afterAll(async () => {
        await Promise.all([etcd.stop(), test.remove()]);
      });

      async function restored(revision: number): Promise<{ moment: OpenedSnapshot; file: string }> {
        const moment = await deriveSnapshotAtRevision(snapshot, revision);
        return { moment, ...(await restoreToFile(moment, path.join(test.folder, `${revision}.db`))) };
      }

      it('restores each chosen revision with the hash and keys that a member had at that revision', async () => {
        expect(states.size).toBeGreaterThan(200);
        const history = [...states.values()];
        // The revisions next to a compaction, and the first and the last one, are always restored.
        const chosenStates = history.filter(
          (_, at) =>
            at % REVISION_STEP === 0 || history[at - 1]?.compactRevision !== history[at + 1]?.compactRevision,
        );
        for (const state of chosenStates) {
          const { revision, compactRevision } = state;
          const { file } = await restored(revision);
          const rows = (await disableAuthAndReadRows(file, test.folder))!;
          const [hash] = await rows.computeHashKVs(revision, [compactRevision]);
          rows.close();
          const view = await viewFile(file);
          const entries: KeyEntry[] = [];
          for await (const block of view.entries()) entries.push(...block);
          const keys = entries.map(({ latin1Key }) => [latin1Key, '']);
          await view.readValues(entries, (at, value) => void (keys[at]![1] = Buffer.from(value).toString()));
          await view.close();
          expect({ revision, compactRevision, hash, keys }).toEqual(state);
          await rm(file);
        }
      }, 300_000);

      it('gives a file that etcd serves as the member did, without the compacted rows', async () => {
        for (const revision of settled) {
          const { moment, file } = await restored(revision);
          const state = states.get(revision)!;
          const { compactRevision, hash } = state;
          const view = await viewFile(file);
          for (const [key] of state.keys) {
            const versions = await view.listKeyVersions(Buffer.from(key));
            expect(versions.filter(({ modRevision }) => modRevision <= compactRevision).length).toBeLessThan(
              2,
            );
          }
          await view.close();
          const served = await RestoredEtcd.fromFile(tools, file);
          try {
            expect(await readState(served.client)).toEqual(state);
            // etcd derives a key's version from the rows that it finds, so none may be missing in between.
            const { kvs } = await served.client.range('\0', { rangeEnd: '\0' });
            for (const { key } of kvs) await served.client.put(key, '');
            const written = await served.client.range('\0', { rangeEnd: '\0' });
            expect(written.kvs.map(({ version, createRevision }) => [version, createRevision])).toEqual(
              kvs.map(({ version, createRevision }) => [version + 1n, createRevision]),
            );
          } finally {
            await served.stop();
          }
          expect(await computeExpectedHashKV(moment, 0)).toEqual({ hash, revision, compactRevision });
        }
      });
    },
  );
}
