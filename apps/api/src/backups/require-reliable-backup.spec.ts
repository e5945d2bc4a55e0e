import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { snapshotRecordName } from '@etcd-kloset/kloset';
import { type Boot } from '@etcd-kloset/platform';
import { type JobView } from '../contract/routes/backups.ts';
import { sampleBackupResult } from '../spec-support/backup-worker.ts';
import { type MadeUpSnapshot, putRecords } from '../spec-support/put-records.ts';
import { makeTestStore, type TestStore } from '../spec-support/test-store.ts';
import { requireReliableBackup } from './require-reliable-backup.ts';

const EARLIER_ID = '20261124t193145123z-9f86d081';

describe('a backup that a caller waits for', () => {
  let store: TestStore;
  beforeAll(async () => {
    store = await makeTestStore();
  });
  afterAll(() => store.remove());

  const putRecord = async (snapshot: Omit<MadeUpSnapshot, 'time'> = {}): Promise<string> =>
    (await putRecords(store, 'prod', [{ time: new Date(), ...snapshot }]))[0]!;
  /** The job always claims a verified snapshot, so only the store can contradict it. */
  const judge = (snapshot: string, changes: Partial<JobView> = {}): Promise<void> =>
    store.asOwner('prod', (cluster) => {
      const stores = { open: () => Promise.resolve(cluster) } as unknown as Boot['stores'];
      const result = sampleBackupResult('prod', snapshot);
      const job = { id: 'job', cluster: 'prod', store: 'main', state: 'committed', result, ...changes };
      return requireReliableBackup(stores, job as JobView);
    });

  it('is reliable if its record is verified and follows no data loss', async () => {
    await expect(judge(await putRecord())).resolves.toBeUndefined();
  });

  it.each([
    [{ proof: 'unproven' }, 'job.unverified', 'not verified: no reason is known.'],
    [{ proof: 'mismatch', proofReason: 'b differs' }, 'job.unverified', 'corrupt member: b differs'],
    [{ proof: 'proven', lastUnambiguousId: EARLIER_ID }, 'job.after-data-loss', 'etcd has lost its data'],
    [{ proof: 'unproven', lastUnambiguousId: EARLIER_ID }, 'job.after-data-loss', 'etcd has lost its data'],
    [{ proof: 'mismatch', lastUnambiguousId: EARLIER_ID }, 'job.after-data-loss', 'etcd has lost its data'],
  ] as const)('is refused with the record %j', async (snapshot, code, message) => {
    await expect(judge(await putRecord(snapshot))).rejects.toMatchObject({
      code,
      message: expect.stringContaining(message) as string,
    });
  });

  it.each([
    [
      { state: 'failed', error: { code: 'etcd.unreachable', message: 'No member answers.' } },
      'No member answers.',
    ],
    [{ state: 'cancelled' }, 'The cause is unknown.'],
    [{ result: undefined }, 'The cause is unknown.'],
  ] as const)(
    'is refused with the job %j, although the store has a verified snapshot',
    async (job, message) => {
      await expect(judge(await putRecord(), job)).rejects.toMatchObject({
        code: 'job.failed',
        message: expect.stringContaining(message) as string,
      });
    },
  );

  it('is refused if its record is missing', async () => {
    await expect(judge(EARLIER_ID)).rejects.toMatchObject({
      code: 'job.failed',
      message: expect.stringContaining('is not in the store main') as string,
    });
  });

  it('gets the error of the store if its record is corrupt', async () => {
    const id = await putRecord();
    await store.asOwner('prod', (cluster) => {
      const file = path.join(store.url, snapshotRecordName(cluster.id, id));
      chmodSync(file, 0o600);
      writeFileSync(file, readFileSync(file).subarray(0, 10));
      return Promise.resolve();
    });
    await expect(judge(id)).rejects.toMatchObject({ code: expect.stringMatching(/^object\./) as string });
  });
});
