import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { createApiKeyAuthenticator, parseDefinitionKeys } from '@etcd-kloset/platform';
import { run, temporaryFolder } from '@etcd-kloset/testing';
import { inRepository } from './support/repository.ts';

const folder = temporaryFolder();

/** Runs the script of the Compose job store-init, with its folders moved to a temporary folder. */
describe('make-store.sh', () => {
  const at = (...names: string[]): string => path.join(folder, ...names);
  const read = (...names: string[]): string => readFileSync(at(...names), 'utf8');

  beforeAll(async () => {
    for (const name of ['owner', 'keys', 'access', 'signing', 'keeper', 'bin']) mkdirSync(at(name));
    // The image has this command on its PATH.
    const command = inRepository('apps/cli/dist/etcd-kloset.js');
    writeFileSync(at('bin/etcd-kloset'), `#!/bin/sh\nexec "${process.execPath}" "${command}" "$@"\n`, {
      mode: 0o755,
    });
    await makeStore();
  });

  async function makeStore(overrides: NodeJS.ProcessEnv = {}): Promise<void> {
    await run('/bin/sh', [inRepository('docker/compose/make-store.sh')], {
      env: { ...environment(), ...overrides },
    });
  }
  const environment = (): NodeJS.ProcessEnv => ({
    PATH: [at('bin'), path.dirname(process.execPath), process.env['PATH']].join(path.delimiter),
    NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
    STORE: at('store'),
    OWNER: at('owner'),
    KEYS: at('keys'),
    ACCESS: at('access'),
    SIGNING: at('signing'),
    KEEPER: at('keeper'),
  });
  const etcdKloset = (...args: string[]) => run(at('bin/etcd-kloset'), args, { env: environment() });

  it('creates a store and a writer key that opens it', async () => {
    const { stdout } = await etcdKloset(
      ...['snapshots', '--store', at('store'), '--key-file', at('keys/writer.key'), '--json'],
    );
    expect(JSON.parse(stdout)).toEqual([]);
  });

  it('creates a maintenance key, with the public signing key beside it', () => {
    expect(read('keeper', 'keeper.key')).toContain('ETCD-KLOSET-KEEPER-KEY-1:');
    expect(read('keeper', 'signing.key.pub')).toBe(read('signing', 'signing.key.pub'));
  });

  it('creates an API key and gives the services only its hash', () => {
    const key = read('owner/api-key.txt').trim();
    const hash = read('access/api-key.hash').trim();
    const known = createApiKeyAuthenticator([{ name: 'admin', role: 'admin', hash, clusters: undefined }]);
    expect(known.authenticate(key)).toMatchObject({ name: 'admin', role: 'admin' });
    expect(readdirSync(at('access'))).toEqual(['api-key.hash']);
  });

  it('creates a signing key that only the API gets', () => {
    const keys = parseDefinitionKeys(read('signing/signing.key'), read('keys/signing.key.pub'));
    expect(keys.isRequired).toBe(true);
    expect(readdirSync(at('keys')).sort()).toEqual(['signing.key.pub', 'writer.key']);
  });

  it('makes secrets readable only by their owner', () => {
    for (const file of [
      'owner/identity.txt',
      'owner/api-key.txt',
      'keys/writer.key',
      'signing/signing.key',
    ]) {
      expect({ file, others: statSync(at(file)).mode & 0o077 }).toEqual({ file, others: 0 });
    }
  });

  it('keeps existing keys on a second run and creates the missing ones', async () => {
    const before = ['owner/identity.txt', 'owner/api-key.txt', 'access/api-key.hash'].map((file) =>
      read(file),
    );
    rmSync(at('keys/writer.key'));
    await makeStore();
    expect(
      ['owner/identity.txt', 'owner/api-key.txt', 'access/api-key.hash'].map((file) => read(file)),
    ).toEqual(before);
    expect(existsSync(at('keys/writer.key'))).toBe(true);
  });

  it('repeats a failed creation of the store, and continues after an interrupted one', async () => {
    const names = { STORE: 'store', OWNER: 'owner', KEYS: 'keys' };
    const folders = Object.fromEntries(Object.entries(names).map(([key, name]) => [key, at('second', name)]));
    for (const each of Object.values(folders)) mkdirSync(each, { recursive: true });
    const overrides = { ...folders, SIGNING: '', KEEPER: '' };
    // This file makes the first write to the store fail.
    writeFileSync(at('second/store/keys'), '');
    await expect(makeStore(overrides)).rejects.toThrow();
    rmSync(at('second/store/keys'));
    cpSync(at('second/owner'), at('second/interrupted'), { recursive: true });
    await makeStore(overrides);
    expect(existsSync(at('second/keys/writer.key'))).toBe(true);

    await makeStore({ ...overrides, OWNER: at('second/interrupted') });
    expect(read('second/interrupted/identity.txt')).toBe(read('second/owner/identity.txt'));
  });

  it('refuses an existing store whose owner key it lacks', async () => {
    mkdirSync(at('stranger'));
    await expect(makeStore({ OWNER: at('stranger') })).rejects.toThrow(/there is a store in .* already/);
    expect(existsSync(at('stranger/identity.txt'))).toBe(false);
  });

  it('creates a store that can be copied elsewhere before its first backup', async () => {
    cpSync(at('store'), at('carried'), { recursive: true });
    const { stdout } = await etcdKloset(
      ...['snapshots', '--store', at('carried'), '--key-file', at('keys/writer.key'), '--json'],
    );
    expect(JSON.parse(stdout)).toEqual([]);
  });
});
