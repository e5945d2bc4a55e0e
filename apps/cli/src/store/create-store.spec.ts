import { chmodSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { openStorage } from '@etcd-kloset/storage';
import { prepareEmptyLocation } from './create-store.ts';

let folder: string;
beforeEach(() => (folder = mkdtempSync(path.join(tmpdir(), 'no-store-'))));
afterEach(() => rmSync(folder, { recursive: true }));

async function modeAfter(mode: number): Promise<string> {
  chmodSync(folder, mode);
  const storage = await openStorage(folder);
  const messages: string[] = [];
  const say = (sentence: string): void => void messages.push(sentence);
  await prepareEmptyLocation(storage, { note: say, warn: say });
  await storage.close();
  return `${(statSync(folder).mode & 0o7777).toString(8)}${messages.length > 0 ? ', and said' : ''}`;
}

describe('a folder for a new store', () => {
  it('is closed to other users if it exists, and keeps deliberate group access', async () => {
    const modes = [0o755, 0o775, 0o700, 0o750, 0o2770];
    const after: string[] = [];
    for (const mode of modes) after.push(await modeAfter(mode));
    expect(after).toEqual(['700, and said', '770, and said', '700', '750', '2770']);
  });

  it('is refused and left unchanged if it contains other files', async () => {
    mkdirSync(path.join(folder, 'lost+found'));
    writeFileSync(path.join(folder, '.snapshot'), '');
    expect(await modeAfter(0o700)).toBe('700');
    writeFileSync(path.join(folder, 'Letters.txt'), '');
    await expect(modeAfter(0o755)).rejects.toMatchObject({
      code: 'store.other-files',
      message: expect.stringContaining('Letters.txt') as string,
    });
    expect(statSync(folder).mode & 0o777).toBe(0o755);
  });
});
