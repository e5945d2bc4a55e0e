import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { STATE_FOLDER } from '../host-folders.ts';
import { readJournal } from './journal.ts';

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
