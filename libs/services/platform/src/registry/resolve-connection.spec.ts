import { chmod, mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { connectEtcd } from '@etcd-kloset/etcd';
import { type ClusterDefinition } from '../config/cluster-definition.ts';
import { resolveAttachments, resolveConnection } from './resolve-connection.ts';

let folder: string;
let secrets: string;
beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'kloset-secrets-'));
  secrets = path.join(folder, 'secrets');
  await mkdir(path.join(secrets, 'prod'), { recursive: true });
  await writeFile(path.join(secrets, 'prod/password'), 'open sesame\n', { mode: 0o600 });
  await writeFile(path.join(secrets, 'prod/ca.crt'), 'PEM');
  await writeFile(path.join(folder, 'outside'), 'of the machine\n', { mode: 0o600 });
});
afterEach(() => rm(folder, { recursive: true }));

type Definition = Parameters<typeof resolveConnection>[0];
const definition = (more: Partial<Definition>): Definition => ({
  name: 'prod',
  endpoints: ['etcd.example.net:2379'],
  onlyEndpoints: false,
  tls: undefined,
  auth: undefined,
  origin: 'store',
  ...more,
});
const tls = (files: Partial<NonNullable<ClusterDefinition['tls']>>): Definition['tls'] => ({
  caFile: undefined,
  certFile: undefined,
  keyFile: undefined,
  serverName: undefined,
  insecureSkipVerify: false,
  ...files,
});
const auth = (passwordFile: string | undefined, passwordEnv?: string): Definition['auth'] => ({
  user: 'backup',
  passwordFile,
  passwordEnv,
});

describe('the connection of a cluster that was registered', () => {
  it('resolves its files in the secrets folder, and reads the current password', async () => {
    const given = definition({ tls: tls({ caFile: 'prod/ca.crt' }), auth: auth('prod/password') });
    expect(await resolveConnection(given, secrets)).toMatchObject({
      endpoints: ['etcd.example.net:2379'],
      onlyEndpoints: false,
      tls: { caFile: path.join(secrets, 'prod/ca.crt'), insecureSkipVerify: false },
      auth: { user: 'backup', password: 'open sesame' },
    });
    await writeFile(path.join(secrets, 'prod/password'), 'another\n');
    expect((await resolveConnection(given, secrets)).auth?.password).toBe('another');
  });

  it('follows links within the folder, as in Kubernetes mounts, and returns the unresolved path', async () => {
    await mkdir(path.join(secrets, '..2026_11_24'));
    await writeFile(path.join(secrets, '..2026_11_24/token'), 'rotated\n', { mode: 0o600 });
    await symlink('..2026_11_24', path.join(secrets, '..data'));
    await symlink('..data/token', path.join(secrets, 'token'));
    const { auth: found, tls: files } = await resolveConnection(
      definition({ auth: auth('token'), tls: tls({ caFile: 'token' }) }),
      secrets,
    );
    expect(found?.password).toBe('rotated');
    expect(files?.caFile).toBe(path.join(secrets, 'token'));
  });

  it('never leads out of the folder', async () => {
    await symlink(path.join(folder, 'outside'), path.join(secrets, 'link'));
    await symlink(folder, path.join(secrets, 'up'));
    const files = [
      '../outside',
      'prod/../../outside',
      path.join(folder, 'outside'),
      path.join(secrets, 'prod/password'),
      'link',
      'up/outside',
      '.',
      '',
    ];
    for (const file of files) {
      for (const more of [{ auth: auth(file) }, { tls: tls({ caFile: file }) }]) {
        await expect(resolveConnection(definition(more), secrets)).rejects.toMatchObject({
          code: 'secret.outside-folder',
        });
      }
    }
  });

  it('never leads out of the subfolder of its author', async () => {
    await mkdir(path.join(secrets, 'other'));
    await writeFile(path.join(secrets, 'other/password'), 'of others\n', { mode: 0o600 });
    await symlink('../other/password', path.join(secrets, 'prod/link'));
    await symlink('../other', path.join(secrets, 'prod/up'));
    const secretsFolder = 'prod';
    for (const file of [
      'other/password',
      'prod/../other/password',
      'prod/link',
      'prod/up/password',
      'prod',
    ]) {
      for (const more of [{ auth: auth(file) }, { tls: tls({ caFile: file }) }]) {
        await expect(
          resolveConnection({ ...definition(more), secretsFolder }, secrets),
        ).rejects.toMatchObject({
          code: 'secret.outside-folder',
        });
      }
    }
    const own = { ...definition({ auth: auth('prod/password') }), secretsFolder };
    expect((await resolveConnection(own, secrets)).auth?.password).toBe('open sesame');
    // A folder that is itself a link, as for a mounted Secret.
    await symlink('prod', path.join(secrets, 'mounted'));
    const mounted = { ...definition({ auth: auth('mounted/password') }), secretsFolder: 'mounted' };
    expect((await resolveConnection(mounted, secrets)).auth?.password).toBe('open sesame');
    await symlink(folder, path.join(secrets, 'outside'));
    const outside = { ...definition({ auth: auth('outside/outside') }), secretsFolder: 'outside' };
    await expect(resolveConnection(outside, secrets)).rejects.toMatchObject({
      code: 'secret.outside-folder',
    });
  });

  it('is not read through a link that leads out only after the connection was resolved', async () => {
    const file = path.join(secrets, 'prod/changing');
    await symlink('password', file);
    const { tls: files } = await resolveConnection(
      { ...definition({ tls: tls({ caFile: 'prod/changing' }) }), secretsFolder: 'prod' },
      secrets,
    );
    await rm(file);
    await symlink(path.join(folder, 'outside'), file);
    const connect = async (): Promise<void> => {
      const client = await connectEtcd({ endpoints: ['https://127.0.0.1:1'], tls: files });
      client.close();
    };
    await expect(connect()).rejects.toMatchObject({ code: 'secret.outside-folder' });
  });

  it('takes nothing from the environment', async () => {
    const environment = { PASSWORD: 'of the machine' };
    const given = definition({ auth: auth(undefined, 'PASSWORD') });
    await expect(resolveConnection(given, secrets, { environment })).rejects.toMatchObject({
      code: 'secret.unreadable',
    });
  });

  it('names the missing file or folder', async () => {
    const failing = resolveConnection(definition({ auth: auth('prod/pasword') }), secrets);
    await expect(failing).rejects.toMatchObject({
      code: 'secret.unreadable',
      message: expect.stringContaining('prod/pasword') as unknown,
      // Services see a new file at different times.
      retryable: true,
    });
    const elsewhere = resolveConnection(definition({ auth: auth('prod/password') }), '/nowhere');
    await expect(elsewhere).rejects.toMatchObject({ code: 'secret.unreadable' });
  });
});

describe('the attachments of a cluster', () => {
  const attachedTo = (attach: string[], more: object = {}): Promise<readonly string[]> =>
    resolveAttachments({ name: 'prod', origin: 'store', attach, ...more }, secrets);

  it('must be single files in the secrets folder for a registered cluster', async () => {
    expect(await attachedTo(['prod/ca.crt'])).toEqual([path.join(secrets, 'prod/ca.crt')]);
    await symlink(path.join(folder, 'outside'), path.join(secrets, 'prod/link'));
    for (const file of ['../outside', 'prod/link', path.join(folder, 'outside')])
      await expect(attachedTo([file])).rejects.toMatchObject({ code: 'secret.outside-folder' });
    await expect(attachedTo(['prod/ca.crt'], { secretsFolder: 'other' })).rejects.toMatchObject({
      code: 'secret.outside-folder',
    });
    for (const file of ['prod', 'prod/missing'])
      await expect(attachedTo([file])).rejects.toMatchObject({ code: 'secret.unreadable' });
  });

  it('can be any files or folders for a configured cluster', async () => {
    expect(await attachedTo(['/etc/kubernetes'], { origin: 'configuration' })).toEqual(['/etc/kubernetes']);
  });
});

describe('the connection of a cluster of the configuration file', () => {
  const origin = 'configuration';

  it('may have files anywhere, and passwords in variables', async () => {
    const file = path.join(folder, 'outside');
    expect((await resolveConnection(definition({ origin, auth: auth(file) }), secrets)).auth?.password).toBe(
      'of the machine',
    );
    const environment = { PASSWORD: 'p\n' };
    const given = definition({ origin, auth: auth(undefined, 'PASSWORD') });
    expect((await resolveConnection(given, secrets, { environment })).auth?.password).toBe('p');
    await expect(resolveConnection(given, secrets, { environment: {} })).rejects.toThrow('PASSWORD');
  });

  it('warns of a password that others can read', async () => {
    const file = path.join(folder, 'outside');
    await chmod(file, 0o644);
    const warnings: string[] = [];
    const onWarning = (sentence: string): number => warnings.push(sentence);
    await resolveConnection(definition({ origin, auth: auth(file) }), secrets, { onWarning });
    expect(warnings).toEqual([expect.stringContaining('chmod 600')]);
  });

  it('rejects invalid endpoints', async () => {
    const failing = resolveConnection(definition({ origin, endpoints: ['a'] }), secrets);
    await expect(failing).rejects.toMatchObject({ code: 'etcd.bad-endpoint' });
  });
});
