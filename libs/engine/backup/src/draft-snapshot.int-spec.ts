import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type AddressInfo, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { checkStore, clusterByName, readSummary, type Store } from '@etcd-kloset/kloset';
import { describeWith, EtcdCluster, requireEtcd, type EtcdClient } from '@etcd-kloset/testing';
import { makeTestStore, listOpenFiles, type TestStore } from '@etcd-kloset/snapshot-io/testing';
import { WorkerThreads } from '@etcd-kloset/snapshot-io';
import { decodeDraft, encodeDraft } from './5-commit/draft-codec.ts';
import { createStagingSink, type StagedSink } from './spec-support/staged-sink.ts';
import { backupCluster } from './backup.ts';
import { commitDraft } from './5-commit/commit-draft.ts';
import { draftSnapshot, type DraftOptions } from './draft-snapshot.ts';

await describeWith(requireEtcd('3.5'), 'the draft of a real cluster', () => {
  let cluster: EtcdCluster;
  let client: EtcdClient;
  let test: TestStore;
  let spoolFolder: string;
  let workers: WorkerThreads;
  beforeAll(async () => {
    workers = new WorkerThreads(1);
    spoolFolder = await mkdtemp(path.join(tmpdir(), 'draft-spool-'));
    test = await makeTestStore();
    cluster = await EtcdCluster.start({ members: 3 });
    client = await cluster.createClient();
    for (let i = 0; i < 20; i++) {
      await client.txn(
        Array.from({ length: 100 }, (_, k) => ({ key: `/k/${i}-${k}`, value: `value ${i} `.repeat(40) })),
      );
    }
  });
  afterAll(async () => {
    await cluster.stop();
    await workers.close();
    await test.remove();
    await rm(spoolFolder, { recursive: true });
  });

  const options = () => ({
    store: test.cluster.store,
    ring: test.ring,
    cluster: 'prod',
    connection: { endpoints: cluster.endpoints, dialTimeoutMs: 60_000, commandTimeoutMs: 60_000 },
    spoolFolder,
  });

  async function draft(more: Partial<DraftOptions> = {}) {
    let sink: StagedSink | undefined;
    const made = await draftSnapshot({
      ...options(),
      makeSink: (threads, at) => (sink = createStagingSink(at, threads, { workers })),
      ...more,
    });
    return { draft: made, sink: sink! };
  }

  it('is verified by all voters, can be committed elsewhere, and is the parent of the next backup', async () => {
    const drafted = await draft();
    expect(listOpenFiles(spoolFolder)).toEqual([]);
    expect(drafted.draft.summary.proof).toBe('proven');
    const bytes = encodeDraft(drafted.draft);
    expect(bytes.length).toBeLessThan(1024 * 1024);
    await drafted.sink.storeAll();
    const at = clusterByName(test.cluster.store, test.ring, 'prod');
    const summary = await commitDraft(at, decodeDraft(bytes), (n) => drafted.sink.storedOf(n));
    expect(summary.proof).toBe('proven');
    expect(summary.hashKV.map(({ equal }) => equal)).toEqual([true, true, true]);
    expect(await readSummary(at, summary.id)).toEqual(summary);

    const direct = await backupCluster(options());
    expect(direct).toMatchObject({ parent: summary.id, proof: 'proven', revision: summary.revision });
    expect(direct.hashKV.map(({ hash }) => hash)).toEqual(summary.hashKV.map(({ hash }) => hash));
    expect(direct.rows).toEqual({ total: summary.rows.total, new: 0 });

    await client.put('/k/new', 'a new one');
    const next = await draft();
    expect(next.draft.summary).toMatchObject({
      parent: direct.id,
      rows: { total: summary.rows.total + 1, new: 1 },
    });
    // That draft was never committed, so it is invisible.
    expect((await backupCluster(options())).parent).toBe(direct.id);
    const { problems } = await checkStore(test.cluster.store, { ring: test.ring, readData: true });
    expect(problems).toEqual([]);
  });

  it('is read while the store is still being opened', async () => {
    const opening = Promise.withResolvers<Store>();
    const { draft: made } = await draft({
      store: opening.promise,
      stageDone: (stage) => {
        if (stage === 'stream') opening.resolve(test.cluster.store);
      },
    });
    expect(made.summary.proof).toBe('proven');
  });

  it('fails in the middle of the stream if the store cannot be opened', async () => {
    const opening = Promise.withResolvers<Store>();
    const refusal = new Error('no such store');
    const stages: string[] = [];
    const drafting = draft({
      store: opening.promise,
      progress: ({ stage }) => {
        if (stage === 'stream') opening.reject(refusal);
      },
      stageDone: (stage) => stages.push(stage),
    });
    await expect(drafting).rejects.toBe(refusal);
    expect(stages).toEqual(['connect']);
    expect(listOpenFiles(spoolFolder)).toEqual([]);
  });

  describe('that is aborted', () => {
    const reason = new Error('aborted');
    let controller: AbortController;
    const stop = (): void => {
      controller.abort(reason);
    };
    beforeEach(async () => {
      controller = new AbortController();
      await client.put('/k/stop', 'there is something to store');
    });
    afterEach(() => {
      expect(listOpenFiles(spoolFolder)).toEqual([]);
    });
    const expectStopped = async (more: Partial<DraftOptions>): Promise<void> => {
      await expect(draft({ ...more, signal: controller.signal })).rejects.toBe(reason);
    };

    it('does nothing if it has not started', async () => {
      stop();
      await expectStopped({});
    });

    it('stops while no endpoint answers', async () => {
      const server: Server = createServer((socket) => {
        socket.on('error', () => undefined);
        stop();
      }).listen(0, '127.0.0.1');
      await new Promise((resolve) => server.once('listening', resolve));
      const { port } = server.address() as AddressInfo;
      await expectStopped({ connection: { endpoints: [`127.0.0.1:${port}`], dialTimeoutMs: 100_000 } });
      server.close();
    });

    it('stops in the middle of the stream', async () => {
      await expectStopped({
        progress: ({ stage }) => {
          if (stage === 'stream') stop();
        },
      });
    });

    it.each(['stream', 'walk', 'parent', 'store'] as const)('stops after the stage %s', async (last) => {
      await expectStopped({
        stageDone: (stage) => {
          if (stage === last) stop();
        },
      });
    });

    it('stops while the sink is blocked', async () => {
      await expectStopped({
        makeSink: () => ({
          put: () => {
            stop();
            return new Promise<never>(() => undefined);
          },
          drain: () => Promise.resolve(),
        }),
      });
    });

    it("stops while waiting for a member's hash", async () => {
      const leader = await cluster.waitForLeaderIndex();
      const frozen = cluster.members.find((_, index) => index !== leader && index !== 0)!;
      try {
        await expectStopped({
          stageDone: (stage) => {
            // The hash is requested as soon as the scan knows the revision.
            if (stage === 'stream') frozen.pause();
            if (stage === 'store') stop();
          },
        });
      } finally {
        frozen.resume();
      }
    });

    it('also stops a backup during its commit', async () => {
      const backup = backupCluster({
        ...options(),
        signal: controller.signal,
        stageDone: (stage) => {
          if (stage === 'prove') stop();
        },
      });
      await expect(backup).rejects.toBe(reason);
      // The aborted backup does not affect the next one.
      expect((await backupCluster(options())).proof).toBe('proven');
    });
  });

  // This test must come last, because the member is not restarted.
  it('warns about a member that died during the backup and could not verify it', async () => {
    const dying = cluster.members[(await cluster.waitForLeaderIndex())!]!;
    let death: Promise<void> | undefined;
    const { draft: made } = await draft({
      progress: ({ stage }) => {
        if (stage === 'stream') death ??= dying.kill();
      },
    });
    await death;
    expect([made.summary.proof, made.summary.hashKV.length]).toEqual(['proven', 2]);
    expect(made.summary.warnings).toEqual([
      expect.stringContaining(`member ${dying.name} did not take part in the verification: `),
    ]);
  });
});
