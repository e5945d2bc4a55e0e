import * as z from 'zod';
import { type Cluster, clusterByName } from '../cluster/cluster-folder.ts';
import { journalPrefix } from '../format/object-names.ts';
import {
  type Credential,
  createCredentialRing,
  issueMaintenanceCredential,
  issueWriterCredential,
} from '../keys/credential.ts';
import { encodeCredential, parseCredential } from '../keys/credential-file.ts';
import { addEpoch, type MasterBundle } from '../keys/master-bundle.ts';
import { createMemoryStorage, type MemoryStorage, newStore } from '../testing/index.ts';
import { appendJournalEntry, listJournal, readJournalEntries } from './journal.ts';

const ENTRY = { name: 'access', schema: z.string() };
const HOUR_MS = 3_600_000;
const clock = { now: new Date() };
let storage: MemoryStorage;
let bundle: MasterBundle;
let owner: Cluster;
let keeper: Cluster;

const withKey = (credential: Credential): Cluster => ({
  ...owner,
  ring: createCredentialRing(parseCredential(encodeCredential(credential), 'key')),
});
const withClockOffset = (cluster: Cluster, offsetMs: number): Cluster => ({
  ...cluster,
  store: {
    ...cluster.store,
    storage: { ...storage, now: () => Promise.resolve(new Date(+clock.now + offsetMs)) },
  },
});

async function read(reader: Cluster): Promise<string[]> {
  const { entries, rejected } = await readJournalEntries(
    reader,
    ENTRY,
    await listJournal(reader, { includeHidden: true }),
  );
  return [
    ...entries.map(({ signer, body }) => `${signer} ${body}`),
    ...rejected.map(({ error }) => error.code),
  ];
}

beforeEach(async () => {
  clock.now = new Date();
  storage = createMemoryStorage({ clock, lockDays: 30 });
  const created = await newStore(storage);
  ({ bundle } = created);
  owner = clusterByName(created.store, created.ring, 'prod');
  keeper = withKey(issueMaintenanceCredential(bundle));
});

describe('the journal', () => {
  it('orders entries as they were appended, although the writers read the clock differently', async () => {
    const writer = withKey(issueWriterCredential(bundle, 'prod'));
    await appendJournalEntry(withClockOffset(owner, 2000), ENTRY, 'a');
    await appendJournalEntry(keeper, ENTRY, 'b');
    await appendJournalEntry(writer, ENTRY, 'c');
    expect(await read(writer)).toEqual(['owner a', 'keeper b', 'writer c']);
  });

  it('keeps every entry of concurrent writers', async () => {
    await Promise.all(
      Array.from({ length: 20 }, (_, index) => appendJournalEntry(keeper, ENTRY, String(index))),
    );
    expect(new Set(await read(owner)).size).toBe(20);
  });

  it('rejects a maintenance key that claims to be the owner, and a postdated entry', async () => {
    const ring = {
      ...keeper.ring,
      role: 'owner' as const,
      ownerPrivateKey: () => keeper.ring.maintenancePrivateKey(1),
    };
    await appendJournalEntry({ ...keeper, ring }, ENTRY, 'forged');
    await appendJournalEntry(withClockOffset(keeper, HOUR_MS), ENTRY, 'postdated');
    await appendJournalEntry(owner, ENTRY, 'real');
    expect(await read(keeper)).toEqual(['owner real', 'seal.not-the-keeper', 'object.malformed']);
  });

  it('reads hidden and overwritten entries', async () => {
    storage.hide(journalPrefix(owner.id) + (await appendJournalEntry(owner, ENTRY, 'a')));
    clock.now = new Date(+clock.now + 1000);
    storage.overwrite(
      journalPrefix(owner.id) + (await appendJournalEntry(owner, ENTRY, 'b')),
      Buffer.from('x'),
    );
    expect(await read(keeper)).toEqual(['owner a', 'owner b']);
  });

  it('keeps its signers after a rotation, and gives a retired key no authority', async () => {
    await appendJournalEntry(owner, ENTRY, 'a');
    await appendJournalEntry(keeper, ENTRY, 'b');
    const rotated = addEpoch(bundle, new Date(+clock.now + 2 * HOUR_MS));
    clock.now = new Date(+clock.now + 3 * HOUR_MS);
    await appendJournalEntry(keeper, ENTRY, 'late');
    await appendJournalEntry(withClockOffset(keeper, -2 * HOUR_MS), ENTRY, 'backdated');
    expect(await read(withKey(issueWriterCredential(rotated, 'prod')))).toEqual([
      'owner a',
      'keeper b',
      'writer backdated',
      'key.ended',
    ]);
  });
});
