import { type Cluster, clusterByName } from '../cluster/cluster-folder.ts';
import { appendChecksumTrailer } from '../crypto/digests.ts';
import {
  changeLogObjectName,
  newTimestampedId,
  snapshotRecordName,
  STORE_FILE,
} from '../format/object-names.ts';
import { listJournal } from '../journal/journal.ts';
import { openStore } from '../open/open-store.ts';
import { createMemoryStorage, type MemoryStorage } from '../testing/memory-storage.ts';
import { newStore } from '../testing/new-store.ts';
import { findTampering, recordTampering, sampleForTampering } from './watch-for-tampering.ts';

const MINUTE_MS = 60_000;
const now = new Date();
const encode = (text: string): Buffer => Buffer.concat(appendChecksumTrailer([Buffer.from(text)]));
const names = { snapshot: [] as string[], segment: [] as string[] };
let storage: MemoryStorage;
let cluster: Cluster;

beforeAll(async () => {
  storage = createMemoryStorage({ lockDays: 30 });
  const { store, ring } = await newStore(storage);
  cluster = clusterByName(store, ring, 'prod');
  for (let age = 3000; age >= 0; age--) {
    const id = newTimestampedId(new Date(+now - age * MINUTE_MS));
    names.segment.push(changeLogObjectName(cluster.id, id));
    if (age % 60 === 0) names.snapshot.push(snapshotRecordName(cluster.id, id));
  }
  for (const name of Object.values(names).flat()) await storage.put(name, encode('true'));
});

const find = async (): ReturnType<typeof findTampering> =>
  findTampering(cluster, await listJournal(cluster), [], now);
const restore = (name: string): Promise<void> => storage.versions!.putOver!(name, encode('true'));

/** Runs the rounds of a monitor that has seen no change. @returns `x` for each minute with a finding, and `.` otherwise */
async function runQuietRounds(minutes: number): Promise<string> {
  const at = (minute: number): Date => new Date(+now + minute * MINUTE_MS);
  let findings = '';
  for (let minute = 0; minute < minutes; minute++)
    findings += (await sampleForTampering(cluster, at(minute - 1), at(minute))) ? 'x' : '.';
  return findings;
}

describe('watching for tampering', () => {
  it('takes five requests for a complete reading, and at most 32 in a quiet hour', async () => {
    storage.requests.length = 0;
    expect(await findTampering(cluster, [], [], now)).toBeUndefined();
    expect(storage.requests.splice(0)).toHaveLength(5);
    await runQuietRounds(60);
    expect(storage.requests.length).toBeLessThanOrEqual(32);
  });

  it.each([
    ['snapshot', 0],
    ['snapshot', -1],
    ['segment', 0],
    ['segment', -1],
  ] as const)(
    'finds the %s at position %d, hidden or forged, until it is restored',
    async (kind, position) => {
      const name = names[kind].at(position)!;
      storage.hide(name);
      expect(await find()).toMatchObject({ name, was: 'deleted' });
      storage.overwrite(name, encode('fake'));
      expect(await find()).toMatchObject({ name, was: 'overwritten' });
      await restore(name);
      expect(await find()).toBeUndefined();
    },
  );

  it('finds a hidden history within four quiet rounds', async () => {
    storage.hide(names.snapshot[1]!);
    expect(await runQuietRounds(60)).toMatch(/^(\.{0,3}x)+\.{0,3}$/);
    await restore(names.snapshot[1]!);
  });

  it('keeps a recorded finding open outside the samples, with one journal entry', async () => {
    const name = names.segment[1500]!;
    storage.hide(name);
    for (let round = 0; round < 2; round++) await recordTampering(cluster, name, now);
    expect([(await find())?.name, (await listJournal(cluster)).length]).toEqual([name, 1]);
    await restore(name);
    expect(await find()).toBeUndefined();
  });

  it('tells a writer that cannot open the store how to undo the overwrite', async () => {
    storage.overwrite(STORE_FILE, Buffer.from('junk'));
    await expect(openStore(storage)).rejects.toMatchObject({
      advice: expect.stringContaining('--undelete') as string,
    });
  });
});
