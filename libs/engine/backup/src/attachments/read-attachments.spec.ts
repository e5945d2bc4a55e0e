import { chmodSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type AttachmentFile, SnapshotOperationError } from '@etcd-kloset/snapshot-io';
import { ScratchFolder } from '@etcd-kloset/snapshot-io/testing';
import { readAttachedFiles, readAttachmentsFromPaths } from './read-attachments.ts';

let scratch: ScratchFolder;
beforeEach(() => (scratch = new ScratchFolder()));
afterEach(() => scratch.remove());

function put(name: string, content: string | Buffer, mode = 0o644): string {
  const file = path.join(scratch.folder, name);
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, content);
  chmodSync(file, mode);
  return file;
}
const inFolder = (name: string): string => path.join(scratch.folder, name);
const named = (files: readonly AttachmentFile[]): unknown =>
  files.map(({ name, mode, bytes }) => [name, mode, bytes.toString()]);

describe('files to attach', () => {
  it('are read with their modes: a file under its base name, and a folder recursively', () => {
    const file = put('encryption.yaml', 'config', 0o600);
    put('pki/ca.crt', 'ca', 0o644);
    put('pki/etcd/server.key', 'key', 0o400);
    expect(named(readAttachmentsFromPaths([file, inFolder('pki')]))).toEqual([
      ['encryption.yaml', 0o600, 'config'],
      ['pki/ca.crt', 0o644, 'ca'],
      ['pki/etcd/server.key', 0o400, 'key'],
    ]);
    expect(readAttachmentsFromPaths([])).toEqual([]);
  });

  it('are read only once from a Kubernetes volume, which contains each file twice', () => {
    put('secret/..2026/token', 'x');
    symlinkSync('..2026', inFolder('secret/..data'));
    symlinkSync('..data/token', inFolder('secret/token'));
    expect(named(readAttachmentsFromPaths([inFolder('secret')]))).toEqual([['secret/token', 0o644, 'x']]);
  });

  it('are all stored, with a warning for those that do not belong in a store', async () => {
    put('root/me.key', '# public key: age1…\nAGE-SECRET-KEY-PQ-1QQ\n');
    put('root/backups/kloset.json', '{}');
    put('root/etcd/member/snap/db', '');
    put('root/etcd/member/wal/0.wal', '');
    const warnings: string[] = [];
    const options = { attach: [inFolder('root')] };
    const files = await readAttachedFiles(options, { warn: (sentence) => warnings.push(sentence) });
    expect(files).toHaveLength(4);
    expect(warnings).toEqual([
      expect.stringMatching(/backup store/),
      expect.stringMatching(/is an etcd database/),
      expect.stringMatching(/me\.key holds an age identity/),
    ]);
  });

  it.each<[string, () => string[], RegExp]>([
    ['does not exist', () => [inFolder('missing')], /cannot be read/],
    [
      'is a dangling symlink',
      () => (symlinkSync('gone', inFolder('link')), [inFolder('link')]),
      /cannot be read/,
    ],
    ['is a device', () => ['/dev/null'], /neither a file nor a folder/],
    [
      'has the same name as another',
      () => [put('a/x', '1'), put('b/x', '2')],
      /two attachments are called x/,
    ],
    [
      'contains a symlink to a folder, which could lead anywhere',
      () => {
        put('f/x', '');
        symlinkSync('.', inFolder('f/again'));
        return [inFolder('f')];
      },
      /link to a folder/,
    ],
    [
      'is too large, and the error names it',
      () => [put('big', Buffer.alloc(64 * 1024 * 1024)), put('one', 'x')],
      /exceed the limit .*: big \(67108864\), one/,
    ],
  ])('are rejected when one %s', (_, make, reason) => {
    let failure: unknown;
    try {
      readAttachmentsFromPaths(make());
    } catch (error) {
      failure = error;
    }
    expect(failure).toBeInstanceOf(SnapshotOperationError);
    expect(failure).toMatchObject({
      code: 'backup.bad-attachment',
      advice: expect.stringContaining('--attach') as string,
    });
    expect((failure as Error).message).toMatch(reason);
  });
});
