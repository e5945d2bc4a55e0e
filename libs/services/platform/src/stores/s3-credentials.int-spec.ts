import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type S3SignIn } from '../config/configuration.ts';
import { readS3Credentials } from './store-keys-and-credentials.ts';

describe('S3 credentials', () => {
  let folder: string;
  beforeEach(() => (folder = mkdtempSync(path.join(tmpdir(), 'kloset-s3-'))));
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  const file = (name: string, text: string): string => {
    const at = path.join(folder, name);
    writeFileSync(at, text, { mode: 0o600 });
    return at;
  };
  const fromFiles = (more: Partial<S3SignIn> = {}): S3SignIn & { name: string } => ({
    name: 'offsite',
    from: 'files',
    accessKeyId: path.join(folder, 'id'),
    secretAccessKey: path.join(folder, 'secret'),
    sessionToken: undefined,
    ...more,
  });

  it('are read from files, and expire soon so that they are reread', async () => {
    file('id', 'AKIA1\n');
    file('secret', 's3cret\n');
    const { expiration, ...first } = await readS3Credentials(fromFiles());
    expect(first).toEqual({ accessKeyId: 'AKIA1', secretAccessKey: 's3cret' });
    expect(expiration!.getTime()).toBeGreaterThan(Date.now());
    file('secret', 'another\n');
    const sessionToken = file('token', 'for a while');
    expect(await readS3Credentials(fromFiles({ sessionToken }))).toMatchObject({
      secretAccessKey: 'another',
      sessionToken: 'for a while',
    });
  });

  it('are read from environment variables', async () => {
    const signIn = {
      ...fromFiles(),
      from: 'environment',
      accessKeyId: 'ID',
      secretAccessKey: 'SECRET',
    } as const;
    expect(await readS3Credentials(signIn, { ID: 'AKIA1\n', SECRET: 's3cret\r\n' })).toEqual({
      accessKeyId: 'AKIA1',
      secretAccessKey: 's3cret',
    });
    await expect(readS3Credentials(signIn, { ID: 'AKIA1', SECRET: '' })).rejects.toMatchObject({
      code: 'storage.bad-credentials',
      message: expect.stringContaining('The variable SECRET') as unknown,
    });
  });

  it('that are missing are reported with the file and the store', async () => {
    file('id', 'AKIA1');
    const missing = {
      code: 'storage.bad-credentials',
      advice: expect.stringContaining('stores.offsite.s3') as unknown,
    };
    await expect(readS3Credentials(fromFiles())).rejects.toMatchObject(missing);
    file('secret', '\n');
    await expect(readS3Credentials(fromFiles())).rejects.toMatchObject({
      ...missing,
      message: expect.stringContaining('is empty') as unknown,
    });
  });
});
