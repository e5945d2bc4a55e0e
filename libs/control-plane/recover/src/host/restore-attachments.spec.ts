import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { restoreAttachedFiles, removeRestoredFiles } from './restore-attachments.ts';

const file = (name: string) => ({ name, mode: 0o600, bytes: Buffer.from(name), wholePath: true });
const [CA, SA] = [file('etc/kubernetes/pki/ca.crt'), file('etc/kubernetes/pki/sa.key')];

const files = { root: mkdtempSync(path.join(tmpdir(), 'kloset-host-')) };
afterAll(() => rmSync(files.root, { recursive: true, force: true }));

it('an undo removes the files that a recovery restored, including those from before its journal, but none of an earlier recovery', async () => {
  const context = { hostFileSystem: files, report: { note: () => undefined } } as unknown as Parameters<
    typeof restoreAttachedFiles
  >[0];
  const isThere = ({ name }: typeof CA): boolean => existsSync(path.join(files.root, name));
  const undo = (recovery: string | undefined): Promise<void> => removeRestoredFiles(context, recovery);
  await restoreAttachedFiles(context, [CA], undefined);
  await undo(undefined);
  expect(isThere(CA)).toBe(false);

  await restoreAttachedFiles(context, [CA], undefined);
  await restoreAttachedFiles(context, [SA], 'first');
  await undo('another');
  await undo(undefined);
  expect([CA, SA].map(isThere)).toEqual([true, true]);
  rmSync(path.join(files.root, SA.name));
  await restoreAttachedFiles(context, [SA], 'second');
  await undo('second');
  expect([CA, SA].map(isThere)).toEqual([true, false]);
});
