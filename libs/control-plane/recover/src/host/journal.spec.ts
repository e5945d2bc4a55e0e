import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { STATE_FOLDER } from '../host-folders.ts';
import { findHighestRevisionInJournal, type Journal, readJournal } from './journal.ts';

it('distinguishes a missing journal, a journal of another version and a corrupt one', async () => {
  const root = await mkdtemp(path.join(tmpdir(), 'kloset-journal-'));
  try {
    expect(await readJournal({ root })).toBeUndefined();
    await mkdir(path.join(root, STATE_FOLDER), { recursive: true });
    const file = path.join(root, STATE_FOLDER, 'recovery.json');
    await writeFile(file, '{"format": 2}');
    await expect(readJournal({ root })).rejects.toThrow('was written by another version of etcd-kloset');
    await writeFile(file, '{"format": 1, ');
    await expect(readJournal({ root })).rejects.toThrow('is corrupt');
  } finally {
    await rm(root, { recursive: true, force: true });
  }
});

it('the journal gives the highest revision that clients saw before a recovery or before its undo', () => {
  const findRevision = (highestRevision: number, servedRevision: number): number =>
    findHighestRevisionInJournal({
      done: [],
      choices: { highestRevision },
      servedRevision,
    } as unknown as Journal);
  expect(findRevision(500, 9000)).toBe(9000);
  expect(findRevision(500, 0)).toBe(500);
});
