import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import {
  clusterByName,
  openCredentialFile,
  openStore,
  readClusterDefinition,
  writeClusterDefinition,
} from '@etcd-kloset/kloset';
import {
  buildSignedEnvelope,
  parseSigningKey,
  listUnsignedDefinitions,
} from '@etcd-kloset/platform/definitions';
import { openStorage } from '@etcd-kloset/storage';
import { createPublicKey } from 'node:crypto';
import { buildProgram, type Program } from './testing/program.ts';

describe('definitions of clusters', () => {
  let program: Program;
  let folder: string;
  const at = (name: string): string => path.join(folder, name);

  beforeAll(async () => {
    program = await buildProgram();
    folder = mkdtempSync(path.join(tmpdir(), 'etcd-kloset-definitions-'));
    await program.runAndParseJson(['init', at('store'), '--generate-identity', at('me.key')]);
    await program.runAndParseJson([
      ...['keys', 'writer', '--store', at('store'), '--key-file', at('me.key')],
      ...['--output', at('writer.key')],
    ]);
    await program.runAndParseJson(['services', 'signing-key', '--output', at('signing.key')]);
  });
  afterAll(() => {
    program.removeTemporaryBuild();
    rmSync(folder, { recursive: true });
  });

  async function withStore<T>(
    work: (
      store: Awaited<ReturnType<typeof openStore>>,
      ring: Awaited<ReturnType<typeof openCredentialFile>>,
    ) => Promise<T>,
  ): Promise<T> {
    const storage = await openStorage(at('store'));
    try {
      const store = await openStore(storage);
      return await work(store, await openCredentialFile(store, at('writer.key'), 'writer', () => undefined));
    } finally {
      await storage.close();
    }
  }
  const sign = (...more: string[]) =>
    program.run([
      ...['services', 'sign', '--store', at('store'), '--key-file', at('writer.key')],
      ...['--signing-key-file', at('signing.key'), ...more],
    ]);

  it('are signed after confirmation, with a key file that only its owner can read', async () => {
    expect(statSync(at('signing.key')).mode & 0o777).toBe(0o600);
    const key = parseSigningKey(readFileSync(at('signing.key'), 'utf8'));
    const known = [createPublicKey(key)];
    expect(createPublicKey(readFileSync(at('signing.key.pub'))).equals(known[0]!)).toBe(true);
    await withStore(async (store, ring) => {
      for (const name of ['a', 'b']) {
        const auth = { user: 'root', passwordFile: `${name}/password` };
        const definition = { name, store: 'main', endpoints: [`${name}.example.net:2379`], auth };
        const envelope = buildSignedEnvelope(ring, name, definition);
        await writeClusterDefinition(
          clusterByName(store, ring, name),
          name,
          { definition: envelope },
          new Date(),
        );
      }
    });

    const asked = await sign();
    expect(asked).toMatchObject({ code: 1, stdout: expect.stringContaining('--yes') as string });
    for (const word of ['a.example.net:2379', 'a/password', 'b.example.net:2379', 'b/password']) {
      expect(asked.stderr).toContain(word);
    }
    await withStore(async (store, ring) => {
      expect(await listUnsignedDefinitions(store, ring, known)).toHaveLength(2);
    });

    expect(await sign('--yes')).toMatchObject({ code: 0 });
    await withStore(async (store, ring) => {
      expect(await listUnsignedDefinitions(store, ring, known)).toEqual([]);
      expect(await readClusterDefinition(clusterByName(store, ring, 'a'))).toMatchObject({ number: 2 });
    });
    expect(await sign()).toMatchObject({ code: 0, stdout: 'Every definition is signed.\n' });
  });

  it('cannot be signed with the public key', async () => {
    const ended = await program.run([
      ...['services', 'sign', '--store', at('store'), '--key-file', at('writer.key')],
      ...['--signing-key-file', at('signing.key.pub')],
    ]);
    expect(ended).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('services signing-key') as string,
    });
  });
});
