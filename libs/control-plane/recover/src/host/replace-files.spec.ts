import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type Journal } from './journal.ts';
import {
  KUBELET_CONFIG,
  replaceHostFilesFromBackup,
  restoreReplacedFiles,
  stageReplacements,
} from './replace-files.ts';

describe("replacing a host's files with those of the backup", () => {
  const journal = {
    id: 'first',
    host: { manifests: [] },
    replacedFiles: [`/${KUBELET_CONFIG}`],
  } as unknown as Journal;
  let root: string;
  const readConfig = (): Promise<string> => readFile(path.join(root, KUBELET_CONFIG), 'utf8');

  beforeEach(async () => {
    root = await mkdtemp(path.join(tmpdir(), 'kloset-replace-'));
    await mkdir(path.dirname(path.join(root, KUBELET_CONFIG)), { recursive: true });
    await writeFile(path.join(root, KUBELET_CONFIG), 'of the host');
  });
  afterEach(() => rm(root, { recursive: true, force: true }));

  it('can be undone after a resumed recovery has repeated it', async () => {
    await stageReplacements({ root }, journal, [Buffer.from('of the backup')]);
    await replaceHostFilesFromBackup({ root }, journal);
    await replaceHostFilesFromBackup({ root }, journal);
    expect(await readConfig()).toBe('of the backup');
    await restoreReplacedFiles({ root }, journal);
    expect(await readConfig()).toBe('of the host');
  });

  it("fails and keeps the host's file if the staged file is missing", async () => {
    await expect(replaceHostFilesFromBackup({ root }, journal)).rejects.toThrow('lacks config.yaml');
    expect(await readConfig()).toBe('of the host');
  });
});
