import {
  AzuriteServer,
  resolveTestProgram,
  describeWith,
  reserveFreePorts,
  makeCertificates,
  requireAzurite,
  run,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { ContainerClient, ContainerSASPermissions, StorageSharedKeyCredential } from '@azure/storage-blob';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { inspect } from 'node:util';
import { type Storage } from '../storage.ts';
import { parseAzblobAddress } from './azblob-address.ts';
import { resolveCredentials } from './credentials.ts';
import { openWithEnvironment } from './testing/open-with-environment.ts';
import { IDENTITY_HEADER, startTokenServer, TENANT, type TokenServer } from './testing/token-server.ts';

const folder = temporaryFolder();

await describeWith(requireAzurite(), 'on a server that checks signatures,', (program) => {
  let server: AzuriteServer;
  let connectionString: string;
  let sasToken: string;

  beforeAll(async () => {
    server = await AzuriteServer.start(program);
    await server.makeContainer('container');
    const { AZURE_STORAGE_ACCOUNT: account, AZURE_STORAGE_KEY: key } = server.credentials;
    connectionString = `DefaultEndpointsProtocol=http;AccountName=${account};AccountKey=${key};BlobEndpoint=${server.endpoint};`;
    const client = new ContainerClient(
      `${server.endpoint}/container`,
      new StorageSharedKeyCredential(account, key),
    );
    const url = await client.generateSasUrl({
      permissions: ContainerSASPermissions.parse('rcl'),
      expiresOn: new Date(Date.now() + 3_600_000),
    });
    sasToken = url.slice(url.indexOf('?'));
  });
  afterAll(() => server.stop());

  async function putAndGet(opening: Promise<Storage>): Promise<string> {
    const storage = await opening;
    try {
      await storage.put('object', Buffer.from('bytes'));
      return (await storage.get('object')).toString();
    } finally {
      await storage.close();
    }
  }

  it("Azure's environment variables provide a key, a SAS token or a connection string", async () => {
    const { AZURE_STORAGE_ACCOUNT } = server.credentials;
    for (const environment of [
      server.credentials,
      { AZURE_STORAGE_ACCOUNT, AZURE_STORAGE_SAS_TOKEN: sasToken },
      { AZURE_STORAGE_CONNECTION_STRING: connectionString },
    ]) {
      expect(await putAndGet(openWithEnvironment(server.url('container'), environment))).toBe('bytes');
    }
    // A connection string also provides the account and the endpoint.
    const opening = openWithEnvironment('azblob://container/place', {
      AZURE_STORAGE_CONNECTION_STRING: connectionString,
    });
    expect((await opening).url).toBe(
      `azblob://container/place?account=${AZURE_STORAGE_ACCOUNT}&endpoint=${server.endpoint}`,
    );
    expect(await putAndGet(opening)).toBe('bytes');
  });

  it('a rejected key is read from its file again, so that it can be replaced while the storage is open', async () => {
    const file = path.join(folder, 'rotated-key');
    await writeFile(file, 'cmV2b2tlZA==');
    const storage = await openWithEnvironment(`${server.url('container')}&account-key-file=${file}`, {});
    await expect(storage.put('rotated', Buffer.from('a'))).rejects.toMatchObject({ retryable: false });
    await writeFile(file, server.credentials.AZURE_STORAGE_KEY);
    expect(await storage.put('rotated', Buffer.from('a'))).toBe('created');
    await storage.close();
  });

  it('a secret file in the address takes precedence over the environment', async () => {
    const wrong = { ...server.credentials, AZURE_STORAGE_KEY: 'd3Jvbmc=' };
    for (const [name, text] of [
      ['account-key-file', server.credentials.AZURE_STORAGE_KEY],
      ['sas-token-file', sasToken],
      ['connection-string-file', connectionString],
    ] as const) {
      const file = path.join(folder, name);
      await writeFile(file, `${text}\n`);
      expect(await putAndGet(openWithEnvironment(`${server.url('container')}&${name}=${file}`, wrong))).toBe(
        'bytes',
      );
    }
    const nowhere = path.join(folder, 'nowhere');
    await expect(
      openWithEnvironment(`${server.url('container')}&account-key-file=${nowhere}`),
    ).rejects.toMatchObject({
      code: 'storage.bad-credentials',
      message: expect.stringContaining(nowhere) as string,
    });
  });

  it('a token with read, list and create permissions can back up but not delete', async () => {
    const environment = { AZURE_STORAGE_SAS_TOKEN: sasToken };
    const storage = await openWithEnvironment(server.url('container', 'added'), environment);
    expect(await storage.put('a', Buffer.from('bytes'))).toBe('created');
    expect(await storage.put('a', Buffer.from('other'))).toBe('exists');
    expect((await storage.get('a')).toString()).toBe('bytes');
    expect(await storage.folders('')).toEqual([]);
    expect((await storage.lock!.verifyEnforcement()).enforced).not.toBe(true);
    await expect(storage.delete('a')).rejects.toMatchObject({ code: 'storage.denied' });
    await storage.close();
  });

  it('the key of another account is not used, and no bearer token is sent without TLS', async () => {
    const other = { ...server.credentials, AZURE_STORAGE_ACCOUNT: 'another' };
    await expect(putAndGet(openWithEnvironment(server.url('container'), other))).rejects.toMatchObject({
      code: 'storage.bad-url',
      message: expect.stringContaining('it would travel in plain text') as string,
    });
  });

  it('a SAS token needs TLS outside loopback unless the user allows its host, and an account key does not', async () => {
    const address = parseAzblobAddress('azblob://container?account=backups&endpoint=http://blob.invalid');
    const withToken = { AZURE_STORAGE_SAS_TOKEN: sasToken };
    const withConnectionString = {
      AZURE_STORAGE_CONNECTION_STRING: `AccountName=backups;BlobEndpoint=http://blob.invalid;SharedAccessSignature=${sasToken}`,
    };
    for (const environment of [withToken, withConnectionString])
      await expect(resolveCredentials(address, environment)).rejects.toMatchObject({
        code: 'http.unencrypted',
      });
    for (const environment of [
      { ...withToken, ETCD_KLOSET_ALLOW_HTTP: 'blob.invalid' },
      { AZURE_STORAGE_KEY: server.credentials.AZURE_STORAGE_KEY },
    ])
      await expect(resolveCredentials(address, environment)).resolves.toHaveProperty('send');
  });

  it('an authentication error contains no secret', async () => {
    const key = Buffer.from('a guess').toString('base64');
    const { AZURE_STORAGE_ACCOUNT } = server.credentials;
    const signature = 'c2VjcmV0LXNpZ25hdHVyZQ';
    for (const environment of [
      { AZURE_STORAGE_ACCOUNT, AZURE_STORAGE_KEY: key },
      { AZURE_STORAGE_ACCOUNT, AZURE_STORAGE_SAS_TOKEN: sasToken.replace(/sig=[^&]+/, `sig=${signature}`) },
    ]) {
      const error = await putAndGet(openWithEnvironment(server.url('container'), environment)).then(
        () => undefined,
        (reason: unknown) => reason,
      );
      expect(error).toMatchObject({ code: 'storage.bad-credentials', retryable: false });
      const reported = `${inspect(error, { depth: 10, showHidden: true })} ${JSON.stringify(error)}`;
      expect(reported).not.toContain(key);
      expect(reported).not.toContain(signature);
    }
  });

  it('a missing container is reported by get, stat and folders', async () => {
    const storage = await openWithEnvironment(server.url('nowhere'), server.credentials);
    for (const ask of [() => storage.get('a'), () => storage.stat('a'), () => storage.folders('')]) {
      await expect(ask()).rejects.toMatchObject({ code: 'storage.missing' });
    }
    await storage.close();
  });
});

await describeWith(requireAzurite(), 'on a server that accepts bearer tokens,', (program) => {
  let server: AzuriteServer;
  let tokens: TokenServer;
  let trusted: NodeJS.ProcessEnv;

  beforeAll(async () => {
    const certificates = await makeCertificates(folder, { intermediateCa: true });
    server = await AzuriteServer.start(program, certificates.server);
    tokens = await startTokenServer(certificates.server, 'token of the pod');
    // Pass a minimal environment, so that no real credentials of this machine are used.
    const { PATH, NODE_COMPILE_CACHE } = process.env;
    trusted = { PATH, NODE_COMPILE_CACHE, SSL_CERT_FILE: certificates.ca };
  });
  afterAll(async () => {
    await server.stop();
    await tokens.stop();
  });

  async function putAs(environment: NodeJS.ProcessEnv): Promise<unknown> {
    const program = resolveTestProgram(path.join(import.meta.dirname, 'testing/put-main.ts'));
    const env = { ...trusted, ...environment };
    const { stdout } = await run(process.execPath, [program, server.url('container')], { env });
    return JSON.parse(stdout);
  }

  it('a workload identity is exchanged for a token, and a rejection gives the reason', async () => {
    const file = path.join(folder, 'federated-token');
    const pod = {
      AZURE_FEDERATED_TOKEN_FILE: file,
      AZURE_CLIENT_ID: 'client-of-the-pod',
      AZURE_TENANT_ID: TENANT,
      AZURE_AUTHORITY_HOST: `${tokens.authority}/`,
    };
    await writeFile(file, 'token of the pod');
    // The token is accepted. The request fails only because the container does not exist.
    expect(await putAs(pod)).toMatchObject({ code: 'storage.missing' });
    expect(Object.fromEntries(tokens.tokenRequests[0]!)).toMatchObject({
      client_id: 'client-of-the-pod',
      scope: expect.stringContaining('https://storage.azure.com/.default') as string,
    });
    expect(tokens.tokenRequests).toHaveLength(1);
    await writeFile(file, 'token of another pod');
    expect(await putAs(pod)).toMatchObject({
      code: 'storage.bad-credentials',
      message: expect.stringContaining('(AADSTS700213)') as string,
      advice: expect.stringContaining('federated credential') as string,
    });
  });

  it('an unreachable token endpoint causes a retryable error', async () => {
    const file = path.join(folder, 'federated-token-away');
    await writeFile(file, 'token of the pod');
    const [port] = await reserveFreePorts(1);
    const pod = {
      AZURE_FEDERATED_TOKEN_FILE: file,
      AZURE_CLIENT_ID: 'client',
      AZURE_TENANT_ID: TENANT,
      AZURE_AUTHORITY_HOST: `https://127.0.0.1:${port}/`,
    };
    expect(await putAs(pod)).toMatchObject({ code: 'storage.unreachable', retryable: true });
  });

  it('a managed identity gets its token from the machine', async () => {
    const machine = { IDENTITY_ENDPOINT: tokens.machine, IDENTITY_HEADER };
    expect(await putAs({ AZURE_TOKEN_CREDENTIALS: 'ManagedIdentityCredential', ...machine })).toMatchObject({
      code: 'storage.missing',
    });
  });

  it('a missing identity is reported with advice', async () => {
    // Restrict the SDK to environment credentials, so that it does not contact a metadata service.
    expect(await putAs({ AZURE_TOKEN_CREDENTIALS: 'EnvironmentCredential' })).toMatchObject({
      code: 'storage.bad-credentials',
      message: expect.stringContaining('no Azure credentials were found') as string,
      advice: expect.stringContaining('az login') as string,
    });
  });
});
