import { KlosetError } from '@etcd-kloset/errors';
import {
  type Cluster,
  clusterByName,
  encryptRecord,
  EXTRA_BASE_LABELS,
  listJournal,
  newTimestampedId,
  snapshotRecordName,
} from '@etcd-kloset/kloset';
import {
  createMemoryStorage,
  type MemoryStorage,
  newStore,
  sampleSummary,
} from '@etcd-kloset/kloset/testing';
import {
  answerBackupRequest,
  findOpenBackupRequest,
  readBackupAnswer,
  storeBackupRequest,
} from './backup-requests.ts';

const MINUTE_MS = 60_000;
const clock = { now: new Date() };
let storage: MemoryStorage;
let cluster: Cluster;

beforeEach(async () => {
  clock.now = new Date();
  storage = createMemoryStorage({ clock, lockDays: 30 });
  const { store, ring } = await newStore(storage);
  cluster = clusterByName(store, ring, 'prod');
});

async function takeSnapshot(): Promise<string> {
  const id = newTimestampedId(clock.now);
  const map = { rowChunks: [], tables: [], bucketChunks: [] };
  const summary = sampleSummary({ id, cluster: 'prod', time: clock.now.toISOString() });
  await storage.put(
    snapshotRecordName(cluster.id, id),
    encryptRecord(cluster.ring, cluster.id, summary, map, []),
  );
  return id;
}

async function answerWith(work: () => Promise<string>): Promise<void> {
  await answerBackupRequest(cluster, (await findOpenBackupRequest(cluster))!, work);
}

describe('a backup request in the store', () => {
  it('is taken up by one host, and ends with its snapshot', async () => {
    const id = await storeBackupRequest(cluster, { reason: 'upgrade', ...EXTRA_BASE_LABELS }, 'ci');
    expect(await findOpenBackupRequest(cluster)).toEqual({
      id,
      actor: 'ci',
      keepForMs: 604_800_000,
      labels: { reason: 'upgrade' },
    });
    expect(await readBackupAnswer(cluster, id)).toBe('waiting');
    await answerWith(async () => {
      expect(await findOpenBackupRequest(cluster)).toBeUndefined();
      expect(await readBackupAnswer(cluster, id)).toBe('running');
      return takeSnapshot();
    });
    expect(await readBackupAnswer(cluster, id)).toMatchObject({ cluster: 'prod' });
  });

  it("costs nothing beyond the monitor's listing while there is none", async () => {
    const journal = await listJournal(cluster);
    storage.requests.length = 0;
    await findOpenBackupRequest(cluster, journal);
    expect(storage.requests).toEqual([]);
  });

  it('expires for the hosts before it fails for the requester', async () => {
    const id = await storeBackupRequest(cluster, {});
    clock.now = new Date(+clock.now + 5.5 * MINUTE_MS);
    expect(await findOpenBackupRequest(cluster)).toBeUndefined();
    expect(await readBackupAnswer(cluster, id)).toBe('waiting');
    clock.now = new Date(+clock.now + MINUTE_MS);
    await expect(readBackupAnswer(cluster, id)).rejects.toMatchObject({ code: 'backup.unanswered' });
  });

  it('fails if its host falls silent', async () => {
    const id = await storeBackupRequest(cluster, {});
    await answerWith(async () => {
      clock.now = new Date(+clock.now + 7 * MINUTE_MS);
      await expect(readBackupAnswer(cluster, id)).rejects.toThrow('stopped answering');
      return takeSnapshot();
    });
  });

  it("fails with its host's error", async () => {
    const id = await storeBackupRequest(cluster, {});
    const error = new KlosetError('etcd.no-leader', 'There is no leader.', { advice: 'Start a member.' });
    await expect(answerWith(() => Promise.reject(error))).rejects.toBe(error);
    await expect(readBackupAnswer(cluster, id)).rejects.toThrow('etcd.no-leader: There is no leader.');
  });

  it('is not satisfied by an older snapshot', async () => {
    const olderId = await takeSnapshot();
    clock.now = new Date(+clock.now + 2000);
    const id = await storeBackupRequest(cluster, {});
    await answerWith(() => Promise.resolve(olderId));
    await expect(readBackupAnswer(cluster, id)).rejects.toMatchObject({ code: 'backup.bad-answer' });
  });
});
