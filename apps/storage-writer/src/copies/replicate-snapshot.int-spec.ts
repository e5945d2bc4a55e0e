import { rename, rm } from 'node:fs/promises';
import path from 'node:path';
import {
  copiesQueue,
  COPY_OUTAGE_MS,
  type CopyJob,
  type CopyResult,
  openQueue,
} from '@etcd-kloset/jobs/internal';
import { KEY_FOLDER, markerName, snapshotRecordName } from '@etcd-kloset/kloset';
import { describeWith, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { CopyFixture } from '../spec-support/copy-fixture.ts';
import { replicateSnapshot } from './replicate-snapshot.ts';

const tools = Promise.all([requireRedis(), requireEtcd('3.5')]);

await describeWith(tools, 'a replicated snapshot', ([program]) => {
  let bench: CopyFixture;
  beforeAll(async () => (bench = await CopyFixture.start(program)));
  afterAll(() => bench.stop());

  const copyToTarget = (data: CopyJob, signal = new AbortController().signal): Promise<CopyResult> => {
    const [updateData, updateProgress] = [() => Promise.resolve(), () => Promise.resolve()];
    return replicateSnapshot(bench.context, { data, updateData, updateProgress }, signal);
  };

  it('is copied without any key, reported, and queued for further targets', async () => {
    const job = await bench.backUp();
    const result = await copyToTarget(job);
    expect(result).toMatchObject({ outcome: 'copied', present: 0 });
    expect(result.objects).toBeGreaterThan(2);
    expect(await bench.hasSnapshot('offsite', job)).toBe(true);
    expect(bench.announced.at(-1)).toEqual({
      store: 'offsite',
      cluster: 'prod',
      folder: job.folder,
      snapshot: job.snapshot,
    });
    const again = await copyToTarget(job);
    expect(again).toMatchObject({ outcome: 'copied', objects: 0, bytes: 0 });
    const reported = (await bench.events()).filter(({ type }) => type === 'copy.completed');
    expect(reported).toMatchObject([
      {
        subject: 'prod',
        data: {
          store: 'offsite',
          from: 'main',
          snapshot: job.snapshot,
          objects: result.objects,
          bytes: result.bytes,
        },
      },
    ]);
    expect(await bench.metrics()).toContain(`kloset_copied_bytes_total{store="offsite"} ${result.bytes}`);
  });

  it('is copied only as the configuration specifies, regardless of the job', async () => {
    const job = await bench.backUp();
    await copyToTarget(job);
    // A job for the reverse direction.
    const back = { ...job, from: 'offsite', to: 'main' };
    await expect(copyToTarget(back)).rejects.toMatchObject({ code: 'copy.not-wanted' });
    await expect(copyToTarget({ ...job, from: 'nowhere' })).rejects.toMatchObject({
      code: 'copy.not-wanted',
    });
    expect(bench.announced.at(-1)).toMatchObject({ store: 'offsite', snapshot: job.snapshot });
  });

  it('brings new key files along, and warns once about key files that only the target has', async () => {
    const added = await bench.addOwner('main', 'carol');
    const stranded = await bench.addOwner('offsite', 'dave');
    for (let i = 0; i < 2; i++) await copyToTarget(await bench.backUp());
    expect(await bench.hasObject('offsite', added)).toBe(true);
    expect([await bench.hasObject('offsite', stranded), await bench.hasObject('main', stranded)]).toEqual([
      true,
      false,
    ]);
    expect(bench.warnings.filter((warning) => warning.startsWith('Only the target'))).toHaveLength(1);
  });

  it('is still copied if a key file cannot be, but its job fails', async () => {
    const damaged = `${KEY_FOLDER}eve-0123456789abcdef.age`;
    const { storage } = await bench.stores.openWithoutKey('main');
    await storage.put(damaged, Buffer.from('age'));
    const job = await bench.backUp();
    const reported = (await bench.events()).length;
    await expect(copyToTarget(job)).rejects.toMatchObject({ code: 'copy.incomplete' });
    expect([await bench.hasSnapshot('offsite', job), (await bench.events()).length]).toEqual([
      true,
      reported,
    ]);
    expect(await bench.hasObject('offsite', damaged)).toBe(false);
    expect(bench.warnings).toContain('A key file was not copied.');
    await storage.delete(damaged);
  });

  it('fails its job if a pin of its cluster is corrupt', async () => {
    const job = await bench.backUp();
    const pin = markerName(job.folder, 'pinned', job.snapshot);
    const { storage } = await bench.stores.openWithoutKey('main');
    await storage.put(pin, Buffer.from('corrupt'));
    await expect(copyToTarget(job)).rejects.toMatchObject({ code: 'copy.incomplete' });
    await storage.delete(pin);
    expect(await copyToTarget(job)).toMatchObject({ outcome: 'copied' });
  });

  it.each(['offsite', 'main'])(
    'is retried for a day while the store %s is unavailable, regardless of earlier waiting, and then fails with the error of that store',
    async (store) => {
      const queue = openQueue(bench.context.redis, copiesQueue({ kind: 'local', store: 'offsite' }));
      const timestamp = Date.now() - 2 * COPY_OUTAGE_MS;
      const { id } = await queue.add('copy', await bench.backUp(), { timestamp });
      const run = async (): Promise<CopyResult> =>
        replicateSnapshot(bench.context, (await queue.getJob(id!))!, new AbortController().signal);
      await rename(bench.pathInFolder(store), bench.pathInFolder(`${store}-away`));
      try {
        await expect(run()).rejects.toMatchObject({ code: 'storage.missing', retryable: true });
        const job = (await queue.getJob(id!))!;
        const outageSince = new Date(Date.parse(job.data.outageSince!) - COPY_OUTAGE_MS).toISOString();
        await job.updateData({ ...job.data, outageSince });
        await expect(run()).rejects.toMatchObject({ code: 'storage.missing', retryable: false });
      } finally {
        await rename(bench.pathInFolder(`${store}-away`), bench.pathInFolder(store));
      }
      expect(await run()).toMatchObject({ outcome: 'copied' });
      await queue.close();
    },
  );

  it('resumes a copy that another worker started', async () => {
    const job = await bench.backUp();
    const end = new AbortController();
    const reason = new Error('ended');
    end.abort(reason);
    await expect(copyToTarget(job, end.signal)).rejects.toBe(reason);
    expect(await bench.hasSnapshot('offsite', job)).toBe(false);
    expect(await copyToTarget(job)).toMatchObject({ outcome: 'copied' });
  });

  it('is not copied if it is corrupt, and neither is the corrupt object', async () => {
    const job = await bench.backUp();
    await bench.corruptObject(snapshotRecordName(job.folder, job.snapshot));
    await expect(copyToTarget(job)).rejects.toMatchObject({
      code: expect.stringMatching(/^object\./) as unknown,
    });
    expect(await bench.hasSnapshot('offsite', job)).toBe(false);
  });

  it('does not fail its job if it no longer exists', async () => {
    const job = await bench.backUp();
    await rm(path.join(bench.pathInFolder('main'), snapshotRecordName(job.folder, job.snapshot)));
    const reported = (await bench.events()).length;
    expect(await copyToTarget(job)).toEqual({ outcome: 'gone', objects: 0, bytes: 0, present: 0 });
    expect(await bench.hasSnapshot('offsite', job)).toBe(false);
    expect((await bench.events()).length).toBe(reported);
  });
});
