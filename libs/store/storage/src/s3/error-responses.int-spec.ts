import {
  buildPolicyAllowingAllExcept,
  describeWith,
  reserveFreePorts,
  makeCertificates,
  requireMinio,
  MinioServer,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer as createTlsServer, type Server as TlsServer } from 'node:https';
import { type AddressInfo } from 'node:net';
import { openStorage } from '../open-storage.ts';
import { type StorageError } from '../storage-error.ts';
import { type HostileServer, sendS3Error, startScriptedHttpServer } from './testing/hostile-server.ts';
import { type KeyPair, openWithCredentials } from './testing/open-with-credentials.ts';

const folder = temporaryFolder();

const SSE_C =
  'The object was stored using a form of Server Side Encryption. The correct parameters must be provided to retrieve the object.';

/** Runs get, stat and list, asserts that all fail with the same code, and returns the first error. */
async function captureError(url: string, keys?: KeyPair): Promise<StorageError> {
  const storage = openWithCredentials(url, keys);
  try {
    const listing = async (): Promise<void> => {
      for await (const _ of storage.list('')) continue;
    };
    const asked = [() => storage.get('kloset.json'), () => storage.stat('kloset.json'), listing];
    const errors: StorageError[] = [];
    for (const ask of asked) {
      errors.push(
        await ask().then(
          () => {
            throw new Error('it was not refused');
          },
          (error: unknown) => error as StorageError,
        ),
      );
    }
    expect(new Set(errors.map(({ code }) => code)).size).toBe(1);
    return errors[0]!;
  } finally {
    await storage.close();
  }
}

await describeWith(requireMinio(), 'errors from MinIO are explained:', (program) => {
  let server: MinioServer;
  beforeAll(async () => {
    server = await MinioServer.start(program, { MINIO_SITE_REGION: 'us-east-1' });
    await server.makeBucket('bucket');
  });
  afterAll(() => server.stop());

  it('there is no such bucket', async () => {
    const storage = openWithCredentials(server.url('no-such-bucket'), server.credentials);
    await expect(storage.get('kloset.json')).rejects.toMatchObject({
      code: 'storage.missing',
      message: expect.stringContaining('there is no such bucket') as string,
    });
    await storage.close();
  });

  it('access is denied', async () => {
    const stranger = await server.addUser(
      'stranger',
      buildPolicyAllowingAllExcept('s3:GetObject', 's3:ListBucket'),
    );
    const error = await captureError(server.url('bucket'), stranger);
    expect(error).toMatchObject({ code: 'storage.denied', retryable: false });
    expect(error.message).toContain('access is denied, and the request needs s3:GetObject');
  });

  it('the access key is unknown', async () => {
    const error = await captureError(server.url('bucket'), {
      ...server.credentials,
      AWS_ACCESS_KEY_ID: 'nobody',
    });
    expect(error).toMatchObject({ code: 'storage.bad-credentials', retryable: false });
    expect(error.message).toContain('the access key is unknown');
  });

  it('the secret key is wrong', async () => {
    const wrong = { ...server.credentials, AWS_SECRET_ACCESS_KEY: 'a guess' };
    const error = await captureError(server.url('bucket'), wrong);
    expect(error).toMatchObject({ code: 'storage.bad-credentials' });
    expect(error.message).toContain('the secret key is wrong');
    expect(`${JSON.stringify(error)} ${error.message} ${error.stack}`).not.toContain('a guess');
  });

  it('the bucket is in another region', async () => {
    const error = await captureError(`${server.url('bucket')}&region=eu-central-1`, server.credentials);
    expect(error).toMatchObject({ code: 'storage.wrong-region' });
    expect(error.advice).toContain('?region=us-east-1');
  });
});

describe('S3 errors are translated:', () => {
  let server: HostileServer;
  let url: string;
  beforeAll(async () => {
    server = await startScriptedHttpServer();
    url = `s3://bucket/place?endpoint=${server.endpoint}`;
  });
  afterAll(() => server.stop());

  /** Answers with an error. HEAD responses have no body. */
  const answer = (status: number, code: string, refusal?: Parameters<typeof sendS3Error>[3]): void =>
    server.setRequestHandler((request, response) => {
      if (request.method === 'HEAD') response.writeHead(status, refusal?.headers).end();
      else sendS3Error(response, status, code, refusal);
    });

  it.each([
    [400, 'ExpiredToken', 'storage.bad-credentials', 'the credentials have expired'],
    [400, 'InvalidToken', 'storage.bad-credentials', 'the session token is wrong'],
    [403, 'InvalidAccessKeyId', 'storage.bad-credentials', 'the access key is unknown'],
    [403, 'SignatureDoesNotMatch', 'storage.bad-credentials', 'the secret key is wrong'],
    [403, 'AccessDenied', 'storage.denied', 'access is denied'],
    [403, 'AllAccessDisabled', 'storage.denied', 'all access is disabled'],
    [503, 'SlowDown', 'storage.throttled', 'the server is throttling requests'],
    [501, 'NotImplemented', 'storage.unsupported', 'the server does not support this request'],
    [507, 'InsufficientStorage', 'storage.full', 'the server has no space left'],
  ])('%i %s becomes %s', async (status, code, ours, words) => {
    answer(status, code);
    const error = await captureError(url);
    expect(error.code).toBe(ours);
    expect(error.message).toContain(words);
  });

  it('403 AccessDenied with a KMS key, which needs its own permissions', async () => {
    answer(403, 'AccessDenied');
    expect((await captureError(`${url}&sse=aws:kms`)).advice).toMatch(/kms:GenerateDataKey and kms:Decrypt/);
    expect((await captureError(`${url}&sse=AES256`)).advice).not.toContain('kms:');
  });

  it('301 PermanentRedirect, with the correct region', async () => {
    answer(301, 'PermanentRedirect', { headers: { 'x-amz-bucket-region': 'eu-west-3' } });
    const error = await captureError(url);
    expect(error).toMatchObject({ code: 'storage.wrong-region', retryable: false });
    expect(error.message).toContain('the bucket is in another region');
    expect(error.advice).toContain('?region=eu-west-3');
  });

  it('400 AuthorizationHeaderMalformed, with the correct region', async () => {
    answer(400, 'AuthorizationHeaderMalformed', { extra: '<Region>eu-north-1</Region>' });
    expect((await captureError(url)).advice).toContain('?region=eu-north-1');
  });

  it('403 InvalidObjectState for an object in cold storage', async () => {
    answer(403, 'InvalidObjectState', { extra: '<StorageClass>GLACIER</StorageClass>' });
    const storage = openWithCredentials(url);
    await expect(storage.get('a')).rejects.toMatchObject({ code: 'storage.frozen' });
    await storage.close();
  });

  it('400 for an object overwritten with SSE-C, which still exists and can have all its versions locked', async () => {
    const written = '<LastModified>2026-11-25T00:00:00.000Z</LastModified>';
    const version = (id: string, isLatest: boolean): string =>
      `<Version><Key>place/a</Key><VersionId>${id}</VersionId><IsLatest>${isLatest}</IsLatest><Size>3</Size>${written}</Version>`;
    const locked: string[] = [];
    server.setRequestHandler((request, response) => {
      const query = new URL(request.url!, 'http://host').searchParams;
      if (query.has('list-type')) {
        response.end(
          `<ListBucketResult><Contents><Key>place/a</Key><Size>3</Size>${written}</Contents></ListBucketResult>`,
        );
      } else if (query.has('versions')) {
        response.end(
          `<ListVersionsResult>${version('theirs', true)}${version('ours', false)}</ListVersionsResult>`,
        );
      } else if (query.has('retention') && request.method === 'PUT') {
        locked.push(query.get('versionId')!);
        response.end();
      } else if (query.has('retention')) sendS3Error(response, 404, 'NoSuchObjectLockConfiguration');
      else if (request.method === 'HEAD') response.writeHead(400).end();
      else sendS3Error(response, 400, 'InvalidRequest', { message: SSE_C });
    });
    const storage = openWithCredentials(url);
    await expect(storage.get('a')).rejects.toMatchObject({ code: 'storage.io', retryable: false });
    expect(await storage.stat('a')).toMatchObject({ size: 3 });
    expect(await storage.lock!.getLock('a')).toBeUndefined();
    await storage.lock!.extend('a', new Date('2026-12-25T00:00:00Z'));
    expect(locked).toEqual(['ours', 'theirs']);
    await storage.close();
  });

  it('a wrong region is corrected for all concurrent requests', async () => {
    const waiting: (() => void)[] = [];
    server.setRequestHandler(({ headers }, response) => {
      if (/\/eu-central-003\/s3\/aws4_request/.test(headers.authorization ?? ''))
        response.writeHead(200, { 'content-length': 5 }).end('bytes');
      else {
        const extra = '<Region>eu-central-003</Region>';
        waiting.push(() => sendS3Error(response, 400, 'AuthorizationHeaderMalformed', { extra }));
        // Answer only after both requests were signed for the wrong region.
        if (waiting.length === 2) for (const each of waiting) each();
      }
    });
    const storage = openWithCredentials(url);
    const read = await Promise.all(['a', 'b'].map((name) => storage.get(name)));
    expect(read.map(String)).toEqual(['bytes', 'bytes']);
    await storage.close();
  });

  it('versions without ids, as on Google Cloud Storage, are ignored and the object is deleted directly', async () => {
    const asked: string[] = [];
    server.setRequestHandler(({ method, url }, response) => {
      asked.push(`${method} ${url!.replace(/\?.*/, '')}`);
      if (method !== 'GET')
        response.writeHead(method === 'DELETE' ? 204 : 200, { 'content-length': 0 }).end();
      else {
        response.end(
          '<ListVersionsResult><Version><Key>place/a</Key><Generation>1</Generation><IsLatest>true</IsLatest><Size>3</Size><LastModified>2026-11-25T00:00:00.000Z</LastModified></Version></ListVersionsResult>',
        );
      }
    });
    const storage = openWithCredentials(url);
    expect(await storage.versions!.list('a')).toEqual([]);
    await storage.delete('a');
    expect(asked.at(-1)).toBe('DELETE /bucket/place/a');
    await storage.close();
  });

  it('the error never contains the secret key', async () => {
    answer(403, 'AccessDenied');
    const error = await captureError(url, {
      AWS_ACCESS_KEY_ID: 'some-key',
      AWS_SECRET_ACCESS_KEY: 'very-secret-indeed',
    });
    expect(`${JSON.stringify(error)} ${error.message} ${error.stack}`).not.toContain('very-secret-indeed');
  });
});

describe('the error explains the problem with a server', () => {
  let plain: HostileServer;
  let tls: TlsServer;
  let failures: Record<'nobody' | 'nameless' | 'untrusted' | 'plain', StorageError>;

  beforeAll(async () => {
    const { server: files } = await makeCertificates(folder);
    tls = createTlsServer({ key: await readFile(files.key), cert: await readFile(files.cert) });
    tls.listen(0, '127.0.0.1');
    await once(tls, 'listening');
    plain = await startScriptedHttpServer();
    const [port] = await reserveFreePorts(1);
    const [refusedConnection, nameless, untrusted, spoken] = await Promise.all(
      [
        `s3://bucket/?endpoint=http://127.0.0.1:${port}`,
        's3://bucket/?endpoint=http://no-such-host.invalid',
        `s3://bucket/?endpoint=https://127.0.0.1:${(tls.address() as AddressInfo).port}`,
        `s3://bucket/?endpoint=${plain.endpoint.replace('http:', 'https:')}`,
      ].map((url) => captureError(url)),
    );
    failures = { nobody: refusedConnection!, nameless: nameless!, untrusted: untrusted!, plain: spoken! };
  });

  afterAll(async () => {
    tls.closeAllConnections();
    tls.close();
    await plain.stop();
  });

  it('that refuses connections', () => {
    expect(failures.nobody).toMatchObject({ code: 'storage.unreachable', retryable: true });
    expect(failures.nobody.message).toContain('it refuses connections');
  });

  it('whose host name does not resolve', () => {
    expect(failures.nameless).toMatchObject({ code: 'storage.unreachable', retryable: true });
    expect(failures.nameless.message).toMatch(/its host name was not found|the DNS lookup failed/);
  });

  it('whose certificate is not trusted', () => {
    expect(failures.untrusted).toMatchObject({ code: 'storage.denied', retryable: false });
    expect(failures.untrusted.message).toContain("the server's certificate is not trusted");
    expect(failures.untrusted.advice).toContain('SSL_CERT_FILE');
  });

  it('that does not use TLS', () => {
    expect(failures.plain).toMatchObject({ code: 'storage.bad-url', retryable: false });
    expect(failures.plain.message).toContain('does not use TLS');
  });
});

it('an AWS bucket without a region is rejected before any request', async () => {
  const before = { ...process.env };
  for (const name of ['AWS_REGION', 'AWS_DEFAULT_REGION', 'AWS_PROFILE'])
    Reflect.deleteProperty(process.env, name);
  Object.assign(process.env, {
    AWS_CONFIG_FILE: '/nonexistent',
    AWS_SHARED_CREDENTIALS_FILE: '/nonexistent',
  });
  const storage = await openStorage('s3://bucket/place');
  try {
    await expect(storage.get('a')).rejects.toMatchObject({
      code: 'storage.wrong-region',
      message: expect.stringContaining('no region is configured') as string,
    });
  } finally {
    await storage.close();
    for (const name of ['AWS_CONFIG_FILE', 'AWS_SHARED_CREDENTIALS_FILE'])
      Reflect.deleteProperty(process.env, name);
    Object.assign(process.env, before);
  }
});
