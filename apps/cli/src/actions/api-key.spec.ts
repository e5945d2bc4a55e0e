import { Writable } from 'node:stream';
import { parse } from 'yaml';
import {
  createApiKeyAuthenticator,
  buildConfigurationFromObject,
  type ConfigurationInput,
  hashApiKey,
} from '@etcd-kloset/platform';
import { runCommandLine } from '../run.ts';

async function output(...words: string[]): Promise<string> {
  const { text, errors } = await outputs(...words);
  expect(errors).toBe('');
  return text;
}

async function outputs(...words: string[]): Promise<{ readonly text: string; readonly errors: string }> {
  let text = '';
  const stdout = new Writable({
    write(chunk: Buffer, _encoding, done) {
      text += chunk.toString();
      done();
    },
  });
  let errors = '';
  const stderr = new Writable({
    write(chunk: Buffer, _encoding, done) {
      errors += chunk.toString();
      done();
    },
  });
  const { signal } = new AbortController();
  expect(
    await runCommandLine(['services', 'api-key', ...words], { stdout, stderr, environment: {}, signal }),
  ).toBe(0);
  return { text, errors };
}

describe('api-key', () => {
  it('prints a valid entry for a join key, apart from those of the API keys', async () => {
    const text = await output('--name', 'fleet', '--role', 'join');
    const hash = hashApiKey(/ek_fleet_\S+/.exec(text)![0]);
    const { api } = buildConfigurationFromObject({
      ...(parse(text.slice(text.indexOf('\napi:'))) as ConfigurationInput),
      stores: { main: { url: '/srv/backups', writerKeyFile: '/srv/writer.key' } },
    });
    expect(api).toMatchObject({ keys: [], joinKeys: [{ name: 'fleet', hash, store: 'main' }] });
  });

  it('prints a key, and a configuration entry that accepts it', async () => {
    const text = await output(
      '--name',
      'ci',
      '--role',
      'operator',
      '--label',
      'team=a: "b"',
      '--label',
      'x/y=',
    );
    const key = /\bek_ci_[\w-]{43}\b/.exec(text)?.[0];
    const entry = parse(text.slice(text.indexOf('api:'))) as ConfigurationInput;
    expect(text.slice(text.indexOf('api:'))).not.toContain(key);
    expect(
      createApiKeyAuthenticator(buildConfigurationFromObject(entry).api.keys).authenticate(key!),
    ).toEqual({
      name: 'ci',
      role: 'operator',
      clusters: { team: 'a: "b"', 'x/y': '' },
    });
  });

  it('adds the secrets folder to the entry, and rejects paths that leave the folder', async () => {
    const words = ['--name', 'a', '--role', 'admin', '--label', 'team=a', '--secrets-folder', 'teams/a'];
    const text = await output(...words);
    const entry = parse(text.slice(text.indexOf('api:'))) as ConfigurationInput;
    expect(buildConfigurationFromObject(entry).api.keys[0]?.secretsFolder).toBe('teams/a');
    for (const folder of ['../a', String.raw`teams\a`])
      await expect(output(...words.slice(0, -1), folder)).rejects.toThrow();
  });

  it('adds key prefixes and Secret access for a reader only', async () => {
    const words = ['--key-prefix', '/registry/configmaps/shop/', '--key-prefix', 'a: "b"', '--show-secrets'];
    const text = await output('--name', 'shop', '--role', 'reader', ...words);
    const entry = parse(text.slice(text.indexOf('api:'))) as ConfigurationInput;
    expect(buildConfigurationFromObject(entry).api.keys[0]).toMatchObject({
      keyPrefixes: ['/registry/configmaps/shop/', 'a: "b"'],
      showSecrets: true,
    });
    // These limits would be ineffective for an operator, who can download whole snapshots.
    await expect(output('--name', 'shop', '--role', 'operator', ...words)).rejects.toThrow();
  });

  it('gives one key several roles', async () => {
    for (const roles of [['operator', '--role', 'reader'], ['operator,reader,operator']]) {
      const text = await output('--name', 'on-call', '--show-secrets', '--role', ...roles);
      const entry = parse(text.slice(text.indexOf('api:'))) as ConfigurationInput;
      expect(buildConfigurationFromObject(entry).api.keys[0]).toMatchObject({
        role: ['operator', 'reader'],
        showSecrets: true,
      });
    }
    await expect(output('--name', 'a', '--role', 'operator,reader', '--key-prefix', '/a')).rejects.toThrow();
    await expect(output('--name', 'a', '--role', ',')).rejects.toThrow();
  });

  it('works without labels, and prints the same information with --json', async () => {
    const document = JSON.parse(await output('--name', '1', '--role', 'admin', '--json')) as Record<
      string,
      string
    >;
    expect(Object.keys(document)).toEqual(['name', 'role', 'clusters', 'key', 'hash']);
    const text = await output('--name', '1', '--role', 'admin');
    expect(parse(text.slice(text.indexOf('api:')))).toMatchObject({
      api: { keys: [{ name: '1', role: 'admin' }] },
    });
  });
});
