import { describeWith, requireRedis } from '@etcd-kloset/testing';
import { copiesQueue } from './queue-names.ts';
import { type JobQueue } from './open-queue.ts';
import { sampleCopyJob } from '../spec-support/job-data.ts';
import { JobSystem } from '../spec-support/job-system.ts';
import { addCopy } from './unique-jobs.ts';
import { copyJobId } from '../stores/store-jobs.ts';

const QUEUE = copiesQueue({ kind: 'local', store: 'offsite' });

await describeWith(requireRedis(), 'a replication job', (program) => {
  let system: JobSystem;
  let queue: JobQueue<typeof QUEUE>;
  beforeAll(async () => {
    system = await JobSystem.start(program);
    queue = system.openQueue(QUEUE);
  });
  afterAll(() => system.stop());
  afterEach(() => queue.drain());

  it('is added once per snapshot, whatever the source store', async () => {
    const copy = sampleCopyJob();
    const added = await Promise.all([addCopy(queue, copy), addCopy(queue, { ...copy, from: 'third' })]);
    expect(added).toContain(true);
    expect(await addCopy(queue, copy)).toBe(false);
    expect(await queue.getWaitingCount()).toBe(1);
  });

  it('is separate for the same snapshot id in another cluster', async () => {
    const [one, other] = [sampleCopyJob(), sampleCopyJob({ folder: 'd'.repeat(32) })];
    expect(copyJobId(one)).not.toBe(copyJobId(other));
    await Promise.all([addCopy(queue, one), addCopy(queue, other)]);
    expect(await queue.getWaitingCount()).toBe(2);
  });

  it('is rejected if its data is invalid', async () => {
    await expect(addCopy(queue, sampleCopyJob({ to: 'main' }))).rejects.toMatchObject({
      code: 'job.invalid',
    });
    await expect(addCopy(queue, sampleCopyJob({ snapshot: '../kloset.json' }))).rejects.toMatchObject({
      code: 'job.invalid',
    });
  });

  it('is added again after it finished only if the caller does not consider it settled', async () => {
    const [done, failed] = [
      sampleCopyJob({ snapshot: '20260102t000000000z-00000001' }),
      sampleCopyJob({ snapshot: '20260102t000000000z-00000002' }),
    ];
    const worker = system.startWorker(QUEUE, ({ data }) =>
      data.snapshot === failed.snapshot
        ? Promise.reject(new TypeError('a bug'))
        : Promise.resolve({ outcome: 'copied', objects: 1, bytes: 2, present: 0 }),
    );
    for (const copy of [done, failed]) await addCopy(queue, copy);
    await system.waitForJobState(queue, copyJobId(done), 'completed');
    // The policy would retry for a day, so replace the job with one that has a single attempt.
    const job = await system.waitForJobState(queue, copyJobId(failed), 'delayed');
    await worker.close();
    await job.remove();
    await queue.add('copy', failed, { jobId: copyJobId(failed), attempts: 1 });
    const second = system.startWorker(QUEUE, () => Promise.reject(new TypeError('a bug')));
    await system.waitForJobState(queue, copyJobId(failed), 'failed');
    await second.close();

    for (const copy of [done, failed]) expect(await addCopy(queue, copy)).toBe(false);
    const asked: string[] = [];
    const isSettled = (_: unknown, state: string): boolean => asked.push(state) < 0;
    for (const copy of [done, failed]) expect(await addCopy(queue, copy, isSettled)).toBe(true);
    expect(asked).toEqual(['completed', 'failed']);
    expect(await queue.getWaitingCount()).toBe(2);
  });

  it('is not added again if it finishes while its state is being read', async () => {
    const copy = sampleCopyJob({ snapshot: '20260102t000000000z-00000003' });
    let finish: (() => void) | undefined;
    const worker = system.startWorker(QUEUE, async () => {
      await new Promise<void>((resolve) => (finish = resolve));
      return { outcome: 'copied', objects: 1, bytes: 2, present: 0 };
    });
    await addCopy(queue, copy);
    await system.waitForJobState(queue, copyJobId(copy), 'active');
    // Let the job finish right after the first reply from Redis, whichever query that was.
    const ends = async <Answer>(answer: Promise<Answer>): Promise<Answer> => {
      const reported = await answer;
      finish?.();
      await system.waitForJobState(queue, copyJobId(copy), 'completed');
      return reported;
    };
    const looking = Object.assign(Object.create(queue) as typeof queue, {
      getJob: (id: string) => ends(queue.getJob(id)),
      getJobState: (id: string) => ends(queue.getJobState(id)),
    });
    const isFresh = ({ finishedOn = 0 }: { finishedOn?: number | undefined }): boolean => finishedOn > 0;
    expect(await addCopy(looking, copy, isFresh)).toBe(false);
    expect(await queue.getWaitingCount()).toBe(0);
    await worker.close();
  });
});
