import { KlosetError } from '@etcd-kloset/errors';
import { describeWith, requireRedis } from '@etcd-kloset/testing';
import { pollUntil } from '@etcd-kloset/timing';
import { type Job } from 'bullmq';
import { connectRedis } from '../redis/connect-redis.ts';
import { sampleBackupJob, samplePutJob, sampleSealJob } from '../spec-support/job-data.ts';
import { JobSystem } from '../spec-support/job-system.ts';
import {
  addChild,
  readJobFailure,
  deleteChildResults,
  qualifiedQueue,
  waitForChildren,
} from './child-jobs.ts';
import { openQueue } from './open-queue.ts';

const BAD = new KlosetError('seal.broken', 'It cannot be sealed.', { advice: 'Look at it.' });
const FAILURE = { code: 'seal.broken', message: 'It cannot be sealed.', advice: 'Look at it.' };

await describeWith(requireRedis(), 'a backup job with child jobs', (program) => {
  let system: JobSystem;
  beforeEach(async () => {
    system = await JobSystem.start(program);
  });
  afterEach(() => system.stop());

  /** Starts a worker whose job adds a child, calls `between`, waits for its children and completes. */
  function backups(between: (job: Job) => Promise<unknown> = () => Promise.resolve()): { order: string[] } {
    const order: string[] = [];
    const chunks = system.openQueue('chunks');
    system.startWorker('backups.main', async (job, token, _signal) => {
      if (job.data.step === 'read') {
        order.push('read');
        await addChild({ id: job.id!, queue: job.queueQualifiedName }, chunks, sampleSealJob());
        await between(job);
        await job.updateData({ ...job.data, step: 'commit' });
      }
      await waitForChildren(system.redis, job, token);
      order.push('commit');
      return 'committed';
    });
    return { order };
  }

  it('resumes after all children have finished, including those added by other workers', async () => {
    const queue = system.openQueue('backups.main');
    const { order } = backups();
    const puts = system.openQueue('puts.local.main');
    system.startWorker('chunks', async (job, _token, _signal) => {
      // Add a child over another connection, as another process would, while the parent is waiting.
      const other = connectRedis({ url: system.server.url });
      const queueOfOther = openQueue(other, 'puts.local.main');
      const id = job.parent!.id!;
      await system.waitForJobState(queue, id, 'waiting-children');
      const parent = { id, queue: qualifiedQueue(other, 'backups.main') };
      await addChild(parent, queueOfOther, samplePutJob(job.data.chunk));
      await queueOfOther.close();
      await other.close();
      order.push('sealed');
    });
    const { id } = await queue.add('backup', sampleBackupJob());
    await system.waitForJobState(puts, (await firstWaiting(puts)).id!, 'waiting');
    await pollUntil(() => order.includes('sealed'));
    expect(await (await queue.getJob(id!))!.getState()).toBe('waiting-children');
    system.startWorker('puts.local.main', (_job, _token, _signal) => {
      order.push('put');
      return Promise.resolve();
    });
    const done = await system.waitForJobState(queue, id!, 'completed');
    expect(done.returnvalue).toBe('committed');
    expect(order).toEqual(['read', 'sealed', 'put', 'commit']);

    await deleteChildResults(system.redis, done);
    expect(await done.getChildrenValues()).toEqual({});
  });

  async function firstWaiting(queue: { getWaiting(): Promise<Job[]> }): Promise<Job> {
    for (;;) {
      const [job] = await queue.getWaiting();
      if (job !== undefined) return job;
    }
  }

  it('fails when a child fails while it is waiting', async () => {
    const queue = system.openQueue('backups.main');
    const { order } = backups();
    const { id } = await queue.add('backup', sampleBackupJob());
    await system.waitForJobState(queue, id!, 'waiting-children');
    system.startWorker('chunks', (_job, _token, _signal) => Promise.reject(BAD));
    const failed = await system.waitForJobState(queue, id!, 'failed');
    expect(await readJobFailure(system.redis, failed)).toEqual(FAILURE);
    expect(order).toEqual(['read']);
  });

  it('fails when a child fails while it is still running', async () => {
    const queue = system.openQueue('backups.main');
    const chunks = system.openQueue('chunks');
    system.startWorker('chunks', (_job, _token, _signal) => Promise.reject(BAD));
    const { order } = backups(async () => {
      while ((await chunks.getFailedCount()) === 0);
    });
    const { id } = await queue.add('backup', sampleBackupJob());
    const failed = await system.waitForJobState(queue, id!, 'failed');
    expect(await readJobFailure(system.redis, failed)).toEqual(FAILURE);
    expect(order).toEqual(['read']);
  });

  it('fails even if the failed child has been removed', async () => {
    const queue = system.openQueue('backups.main');
    const chunks = system.openQueue('chunks');
    const { order } = backups(async (job) => {
      const parent = { id: job.id!, queue: job.queueQualifiedName };
      await chunks.add('seal', sampleSealJob(), { parent, failParentOnFailure: true, removeOnFail: true });
    });
    let runs = 0;
    const { id } = await queue.add('backup', sampleBackupJob());
    await system.waitForJobState(queue, id!, 'waiting-children');
    system.startWorker(
      'chunks',
      (_job, _token, _signal) => (runs++ === 0 ? Promise.resolve() : Promise.reject(BAD)),
      {
        concurrency: 1,
      },
    );
    const failed = await system.waitForJobState(queue, id!, 'failed');
    expect(await readJobFailure(system.redis, failed)).toMatchObject({ code: 'job.child-failed' });
    expect(order).toEqual(['read']);
  });

  it('gets only one child when the same job id is added twice', async () => {
    const queue = system.openQueue('backups.main');
    const chunks = system.openQueue('chunks');
    const parent = await queue.add('backup', sampleBackupJob());
    const ref = { id: parent.id!, queue: parent.queueQualifiedName };
    const data = sampleSealJob();
    for (let at = 0; at < 2; at++)
      await addChild(ref, chunks, data, { jobId: `seal-${data.chunk.attempt}-0` });
    expect(await chunks.getWaitingCount()).toBe(1);
    expect(await parent.getDependenciesCount()).toMatchObject({ unprocessed: 1 });
  });

  it('must exist before a child can be added', async () => {
    const chunks = system.openQueue('chunks');
    const parent = { id: 'nobody', queue: qualifiedQueue(system.redis, 'backups.main') };
    await expect(addChild(parent, chunks, sampleSealJob())).rejects.toThrow(/parent/);
    expect(await chunks.getWaitingCount()).toBe(0);
  });
});
