import { X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { rootCertificates } from 'node:tls';
import { REMOTE_BACKENDS } from '@etcd-kloset/storage/backends';
import { temporaryFolder } from '@etcd-kloset/testing';
import { type Host } from './hosts.ts';
import { type Session } from './session.ts';
import { planStoreAccess, type StoreAccess } from './store-access.ts';

const folder = temporaryFolder();
const ORIGINAL_ENVIRONMENT = { ...process.env };
// The AWS SDK reads the environment of the process, and must find neither a profile nor an instance role.
const ENVIRONMENT = {
  HOME: '/nonexistent',
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_ACCESS_KEY_ID: 'admin',
  AWS_SECRET_ACCESS_KEY: 'own-secret',
  AZURE_STORAGE_ACCOUNT: 'backups',
  AZURE_STORAGE_KEY: 'own-secret',
};
const NEW_HOST = { name: 'cp2', variables: {}, files: {} } as unknown as Host;
const S3 = 's3://backups/prod?region=eu-central-1';
const AZURE = 'azblob://backups/prod';
const SFTP = 'sftp://backup@127.0.0.1/prod?identity=/nonexistent/own-secret&fingerprint=SHA256:a';
const ACCESS_KEY = 'AWS_ACCESS_KEY_ID=hosts\nAWS_SECRET_ACCESS_KEY=host-secret\n';
const SAS_TOKEN = '"se=2030-01-01&sp=rcl&sig=host-secret"\n';
const SSH_KEY = '-----BEGIN OPENSSH PRIVATE KEY-----\nhost-secret\n-----END OPENSSH PRIVATE KEY-----\n';

function replaceEnvironment(variables: NodeJS.ProcessEnv): void {
  for (const name of Object.keys(process.env)) Reflect.deleteProperty(process.env, name);
  Object.assign(process.env, variables);
}

beforeEach(() => replaceEnvironment(ENVIRONMENT));
afterEach(() => replaceEnvironment(ORIGINAL_ENVIRONMENT));

let fileCount = 0;
function save(content: string | Uint8Array): string {
  const file = path.join(folder, String(fileCount++));
  writeFileSync(file, content, { mode: 0o600 });
  return file;
}

/** @returns the access of the last host */
async function plan(
  address: string,
  options: Partial<Session['options']>,
  hosts = [NEW_HOST],
  ask?: Session['ask'],
): Promise<StoreAccess> {
  const report = { explain: () => undefined, warn: () => undefined };
  const session = { options: { ssh: ['cp1'], ...options }, environment: ENVIRONMENT, report, ask };
  return (await planStoreAccess(session as unknown as Session, address, hosts)).at(-1)!;
}

function install(
  { address, secondAddress, files, variables }: Omit<StoreAccess, 'origin'>,
  settings = {},
): Host {
  const stores = { ETCD_KLOSET_STORE: address, ETCD_KLOSET_TO: secondAddress };
  return { name: 'cp1', files, settings, variables: { ...variables, ...stores } } as unknown as Host;
}

it.each(REMOTE_BACKENDS)('new hosts get no credentials for $scheme by default', async ({ example }) => {
  await expect(plan(example, { store: example })).rejects.toMatchObject({ code: 'setup.no-credentials' });
});

describe.each([
  [S3, ACCESS_KEY, 'aws iam create-access-key', /region=eu-central-1$/],
  [
    AZURE,
    SAS_TOKEN,
    'az storage container generate-sas',
    /\?account=backups&sas-token-file=\/etc\/etcd-kloset\/[\w-]+$/,
  ],
  [SFTP, SSH_KEY, 'ssh-keygen', /\?fingerprint=SHA256:a&identity=\/etc\/etcd-kloset\/[\w-]+$/],
])("the hosts' credentials for %s", (store, content, command, hostAddress) => {
  const expectHostSecret = (access: StoreAccess): void => {
    expect(JSON.stringify(access)).toContain('host-secret');
    expect(JSON.stringify(access)).not.toContain('own-secret');
  };

  it('are required, with the commands that create them', async () => {
    await expect(plan(store, { store })).rejects.toMatchObject({
      advice: expect.stringMatching(`${command}[^]*--host-credentials FILE`) as string,
    });
  });

  it('are asked for in a terminal, until a usable file is named', async () => {
    const answers = ['/nonexistent', save('two\nlines'), save(content)];
    expectHostSecret(await plan(store, { store }, [NEW_HOST], () => Promise.resolve(answers.shift()!)));
  });

  it('come from the option, and reach new hosts in later runs', async () => {
    const access = await plan(store, { store, hostCredentials: save(content) });
    expect(access.address).toMatch(hostAddress);
    expectHostSecret(access);
    for (const options of [{}, { store }]) {
      const { address, files } = access;
      expect(await plan(store, options, [install(access), NEW_HOST])).toMatchObject({ address, files });
    }
  });

  it('are required for a second store too', async () => {
    const options = { store: '/srv/etcd', secondStore: store };
    await expect(plan('/srv/etcd', options)).rejects.toMatchObject({
      advice: expect.stringContaining('--second-store-credentials FILE') as string,
    });
    const access = await plan('/srv/etcd', { ...options, secondStoreCredentials: save(content) });
    expect(access.secondAddress).toMatch(hostAddress);
    expectHostSecret(access);
    expectHostSecret(await plan('/srv/etcd', options, [install(access), NEW_HOST]));
  });
});

it("a password is not kept for another account's store", async () => {
  const access = await plan(SFTP, { store: SFTP, hostCredentials: save('host-secret\n') });
  expect(access.address).toContain('password-file=');
  const store = SFTP.replace('backup@', 'other@');
  await expect(plan(store, { store }, [install(access)])).rejects.toThrow('credentials of their own');
});

it("two S3 stores share the hosts' access key, unless this machine needs two", async () => {
  const options = {
    store: S3,
    hostCredentials: save(ACCESS_KEY),
    secondStore: S3.replace('backups', 'copy'),
  };
  expect(await plan(S3, options)).toMatchObject({ secondAddress: options.secondStore });
  process.env['AWS_SHARED_CREDENTIALS_FILE'] = save(
    '[admin]\naws_access_key_id=a\naws_secret_access_key=own-secret\n',
  );
  const separate = { ...options, secondStore: `${options.secondStore}&profile=admin` };
  await expect(plan(S3, separate)).rejects.toThrow('credentials of their own for s3://copy');
  const secondStoreCredentials = save(ACCESS_KEY.replace('host-secret', 'second-secret'));
  expect(await plan(S3, { ...separate, secondStoreCredentials })).toMatchObject({
    secondAddress: `${options.secondStore}&profile=second-store`,
    files: { aws: expect.stringMatching(/host-secret\n\[second-store\]\n.*\n.*second-secret\n$/) as string },
  });
});

it.each([
  [
    S3,
    {
      files: { aws: '[default]\naws_access_key_id = admin\naws_secret_access_key = own-secret\n' },
      variables: {},
    },
  ],
  [AZURE, { files: {}, variables: { AZURE_STORAGE_KEY: 'own-secret' } }],
])("an earlier release's copy of this machine's credentials for %s is replaced", async (address, copy) => {
  const host = install({ address, ...copy });
  await expect(plan(address, {}, [host, NEW_HOST])).rejects.toThrow("cp1 has a copy of this machine's");
  const hostCredentials = save(address === S3 ? ACCESS_KEY : SAS_TOKEN);
  expect(JSON.stringify(await plan(address, { hostCredentials }, [host]))).not.toContain('own-secret');
  const chosen = install({ address, ...copy }, { hasChosenCredentials: true });
  expect(await plan(address, {}, [chosen])).toMatchObject(copy);
});

it('a ca-file in DER format reaches the hosts as PEM', async () => {
  const certificate = new X509Certificate(rootCertificates[0]!);
  const store = `s3://backups/prod?endpoint=https://127.0.0.1:1&ca-file=${save(certificate.raw)}`;
  const { files } = await plan(store, { store, hostCredentials: save(ACCESS_KEY) });
  expect(files['store-ca-file-1']).toBe(certificate.toString());
});
