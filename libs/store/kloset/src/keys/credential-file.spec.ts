import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import * as fc from 'fast-check';
import { KlosetStoreError } from '../errors.ts';
import { type Credential, issueMaintenanceCredential, issueWriterCredential } from './credential.ts';
import {
  encodeCredential,
  parseCredential,
  readCredentialFile,
  writeCredentialFile,
} from './credential-file.ts';
import { addEpoch, createMasterBundle } from './master-bundle.ts';

const bundle = addEpoch(createMasterBundle());
const credentials: [string, Credential][] = [
  ['a writer', issueWriterCredential(bundle)],
  ['a writer of one cluster', issueWriterCredential(bundle, 'prod "eu"\nwest')],
  ['a maintenance job', issueMaintenanceCredential(bundle)],
];

const parseError = (text: string): KlosetStoreError => {
  try {
    parseCredential(text, 'backup.key');
  } catch (error) {
    if (error instanceof KlosetStoreError) return error;
    throw error;
  }
  throw new Error('it should have failed');
};
const keyLine = (text: string): string => text.split('\n').find((line) => line.startsWith('ETCD'))!;

describe.each(credentials)('the file of %s', (_who, credential) => {
  const text = encodeCredential(credential);

  it('is read back as it was written', () => {
    expect(parseCredential(text, 'backup.key')).toEqual(credential);
  });

  it('is read with or without comments and with Windows line endings', () => {
    expect(parseCredential(keyLine(text), 'backup.key')).toEqual(credential);
    const windows = `# mine\r\n\r\n${text.replaceAll('\n', '\r\n')}`;
    expect(parseCredential(windows, 'backup.key')).toEqual(credential);
  });

  it('begins with comments that state its role, store and abilities', () => {
    const comments = text.split('\n').filter((line) => line.startsWith('#'));
    expect(comments.join('\n')).toContain(`${credential.role} key of store ${bundle.store}`);
    expect(comments.join('\n')).toMatch(/cannot decrypt a backup/);
    expect(text.split('\n')).toHaveLength(4);
  });

  it('is rejected if it is truncated anywhere', async () => {
    const line = keyLine(text);
    await fc.assert(
      fc.property(fc.nat(line.length - 1), (length) => {
        const { code } = parseError(line.slice(0, length));
        expect(['key.unreadable', 'key.wrong-kind']).toContain(code);
      }),
    );
    expect(parseError(line.slice(0, -30)).message).toMatch(/truncated/);
  });

  it('is rejected if any character of its key is changed', async () => {
    const line = keyLine(text);
    const start = line.indexOf(':') + 1;
    await fc.assert(
      fc.property(
        fc.integer({ min: start, max: line.length - 1 }),
        fc.constantFrom('A', 'z'),
        (at, letter) => {
          fc.pre(line[at] !== letter);
          const altered = line.slice(0, at) + letter + line.slice(at + 1);
          // The last base64 character may have unused bits.
          fc.pre(
            !Buffer.from(altered.slice(start), 'base64url').equals(
              Buffer.from(line.slice(start), 'base64url'),
            ),
          );
          expect(parseError(altered).code).toBe('key.unreadable');
        },
      ),
    );
  });
});

describe('an invalid credential file', () => {
  const text = encodeCredential(issueWriterCredential(bundle));

  it('is reported as a newer format', () => {
    expect(parseError(text.replace('-KEY-1:', '-KEY-2:')).code).toBe('key.newer-format');
  });

  it('is reported as an age identity', () => {
    const error = parseError('# created: now\nAGE-SECRET-KEY-1QQQ\n');
    expect(error.code).toBe('key.wrong-kind');
    expect(error.advice).toMatch(/keys writer/);
  });

  it('is rejected if it has other content, no key, two keys or the wrong role', () => {
    expect(parseError('hunter2').code).toBe('key.wrong-kind');
    expect(parseError('# only words\n').message).toMatch(/contains no key/);
    expect(parseError(`${text}${text}`).message).toMatch(/more than one line/);
    expect(parseError(text.replace('WRITER', 'KEEPER')).code).toBe('key.unreadable');
  });

  it('is never quoted in the error', () => {
    expect(JSON.stringify(parseError('hunter2'))).not.toContain('hunter2');
    expect(parseError('hunter2').message).not.toContain('hunter2');
  });
});

describe('a credential file on disk', () => {
  let folder: string;
  beforeEach(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'kloset-credential-'));
  });
  afterEach(() => rm(folder, { recursive: true }));

  it('is created with mode 0600 and never overwrites a file', async () => {
    const file = path.join(folder, 'writer.key');
    const credential = issueWriterCredential(bundle);
    await writeCredentialFile(file, credential);
    expect((await stat(file)).mode & 0o777).toBe(0o600);
    expect(await readCredentialFile(file)).toEqual({ credential, warnings: [] });

    const other = issueMaintenanceCredential(bundle);
    await expect(writeCredentialFile(file, other)).rejects.toMatchObject({ code: 'key.file-exists' });
    expect(await readFile(file, 'utf8')).toBe(encodeCredential(credential));
  });

  it('is read with a warning when others can read it', async () => {
    const file = path.join(folder, 'writer.key');
    await writeFile(file, encodeCredential(issueWriterCredential(bundle)), { mode: 0o640 });
    const { warnings } = await readCredentialFile(file);
    expect(warnings).toEqual([expect.stringContaining('chmod 600')]);
  });

  it('fails with key.file-failed if it cannot be read or created', async () => {
    const file = path.join(folder, 'none.key');
    await expect(readCredentialFile(file)).rejects.toMatchObject({ code: 'key.file-failed' });
    await expect(readCredentialFile(folder)).rejects.toMatchObject({ code: 'key.file-failed' });
    const nowhere = path.join(folder, 'no', 'folder.key');
    await expect(writeCredentialFile(nowhere, issueMaintenanceCredential(bundle))).rejects.toMatchObject({
      code: 'key.file-failed',
    });
  });
});
