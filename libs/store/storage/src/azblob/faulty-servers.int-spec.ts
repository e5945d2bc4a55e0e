import { type ServerResponse } from 'node:http';
import { type HostileServer, sendS3Error, startScriptedHttpServer } from '../s3/testing/hostile-server.ts';
import { type Storage } from '../storage.ts';
import { withRetry } from '../storage-wrappers.ts';
import { openWithEnvironment } from './testing/open-with-environment.ts';

const MODIFIED = 'Tue, 01 Dec 2026 00:00:00 GMT';

describe('a broken or hostile blob server', () => {
  let server: HostileServer;
  let storage: Storage;

  beforeEach(async () => {
    server = await startScriptedHttpServer();
    const url = `azblob://container/place?endpoint=${server.endpoint}/account`;
    storage = await openWithEnvironment(url, undefined, { idleMs: 2000, maxResponseBytes: 100_000 });
  });
  afterEach(async () => {
    await storage.close();
    await server.stop();
  });

  const names = async (from: Storage = storage): Promise<string[]> => {
    const found: string[] = [];
    for await (const { name } of from.list('')) found.push(name);
    return found;
  };
  const list = (response: ServerResponse, blobs: readonly string[], next = '', more = ''): void => {
    const entries = blobs.map(
      (name) =>
        `<Blob><Name>place/${name}</Name><Properties><Last-Modified>${MODIFIED}</Last-Modified><Content-Length>1</Content-Length>${more}</Properties></Blob>`,
    );
    response.writeHead(200, { 'content-type': 'application/xml' });
    response.end(
      `<?xml version="1.0"?><EnumerationResults><Blobs>${entries.join('')}</Blobs><NextMarker>${next}</NextMarker></EnumerationResults>`,
    );
  };
  const blob = (response: ServerResponse, bytes: string, headers: Record<string, string> = {}): void => {
    response.writeHead(200, {
      'content-length': String(bytes.length),
      'last-modified': MODIFIED,
      etag: '"1"',
      ...headers,
    });
    response.end(bytes);
  };

  it('that stops answering causes a retryable timeout', async () => {
    server.setRequestHandler(() => undefined);
    const unreachable = { code: 'storage.unreachable', retryable: true };
    await expect(storage.stat('a')).rejects.toMatchObject(unreachable);
    server.setRequestHandler((_request, response) => {
      response.writeHead(200, { 'content-length': '1000', etag: '"1"' });
      response.write('the first bytes');
    });
    await expect(storage.get('a')).rejects.toMatchObject(unreachable);
  });

  it('that sends corrupt data causes a retryable error', async () => {
    const bad = { code: 'storage.bad-answer', retryable: true };
    server.setRequestHandler((_request, response) => {
      blob(response, 'bytes', { 'content-md5': Buffer.alloc(16).toString('base64') });
    });
    await expect(storage.get('a')).rejects.toMatchObject(bad);
    server.setRequestHandler((_request, response) => {
      response.writeHead(200, { 'transfer-encoding': 'chunked', etag: '"1"' });
      response.end('bytes');
    });
    await expect(storage.get('a')).rejects.toMatchObject({ code: 'storage.bad-answer' });
  });

  it('that announces a huge blob is not read', async () => {
    server.setRequestHandler((_request, response) => {
      response.writeHead(200, { 'content-length': String(2 ** 40), etag: '"1"' });
      response.write('x');
    });
    await expect(storage.get('a', undefined, { maxBytes: 1000 })).rejects.toMatchObject({
      code: 'storage.too-large',
    });
    await expect(storage.get('a', { offset: 0, length: 10 })).rejects.toMatchObject({
      code: 'storage.bad-answer',
    });
  });

  it('whose listing is malformed, oversized, unsorted or endless is rejected', async () => {
    const answers: ((response: ServerResponse) => void)[] = [
      (response) => void response.end('hello'),
      (response) => void response.end('<'.repeat(200_000)),
      (response) => list(response, ['b', 'a']),
      (response) => list(response, ['a'], 'again'),
      (response) => list(response, [], 'again'),
    ];
    for (const answer of answers) {
      server.setRequestHandler((_request, response) => answer(response));
      await expect(names()).rejects.toMatchObject({ code: 'storage.bad-answer' });
    }
    server.setRequestHandler((_request, response) => answers[0]!(response));
    await expect(storage.folders('')).rejects.toMatchObject({ code: 'storage.bad-answer' });
  });

  it('that redirects is not followed, so no signed request goes elsewhere', async () => {
    server.setRequestHandler((_request, response) => {
      response.writeHead(307, { location: `${server.endpoint}/elsewhere` }).end();
    });
    await expect(storage.get('a')).rejects.toMatchObject({ code: 'storage.bad-answer' });
    expect(server.requests).toHaveLength(1);
  });

  it('with a hierarchical namespace is rejected with an explanation', async () => {
    server.setRequestHandler((_request, response) =>
      list(response, ['clusters'], '', '<ResourceType>directory</ResourceType>'),
    );
    await expect(names()).rejects.toMatchObject({
      code: 'storage.bad-url',
      message: expect.stringContaining('hierarchical namespace') as string,
    });
  });

  it('that interrupts a listing is asked again for the failed page only', async () => {
    let isBroken = false;
    server.setRequestHandler((request, response) => {
      const marker = new URL(request.url!, 'http://host').searchParams.get('marker');
      if (marker === null) list(response, ['a', 'b'], 'second');
      else if (marker === 'third') list(response, ['e']);
      else if ((isBroken = !isBroken)) sendS3Error(response, 503, 'ServerBusy');
      else list(response, ['c', 'd'], 'third');
    });
    expect(await names(withRetry(storage, { random: () => 0 }))).toEqual(['a', 'b', 'c', 'd', 'e']);
    expect(server.requests.map((request) => /marker=(\w+)/.exec(request)?.[1])).toEqual([
      undefined,
      'second',
      'second',
      'third',
    ]);
  });

  it.each([
    [403, 'AuthorizationPermissionMismatch', 'storage.denied'],
    [403, 'AuthenticationFailed', 'storage.bad-credentials'],
    [403, 'KeyBasedAuthenticationNotPermitted', 'storage.denied'],
    [404, 'ContainerNotFound', 'storage.missing'],
    [409, 'BlobArchived', 'storage.frozen'],
    [409, 'BlobImmutableDueToLegalHold', 'storage.locked'],
    [400, 'BlobAccessTierNotSupportedForAccountType', 'storage.bad-url'],
    [503, 'ServerBusy', 'storage.throttled'],
    [500, 'OperationTimedOut', 'storage.unreachable'],
  ])('that answers %i %s causes the matching storage error', async (status, code, ours) => {
    server.setRequestHandler((_request, response) => sendS3Error(response, status, code));
    await expect(storage.get('a')).rejects.toMatchObject({ code: ours });
  });

  it('that forbids overwriting an existing blob makes put return "exists"', async () => {
    server.setRequestHandler((request, response) => {
      if (request.method === 'PUT') sendS3Error(response, 403, 'UnauthorizedBlobOverwrite');
      else blob(response, 'bytes');
    });
    expect(await storage.put('a', Buffer.from('bytes'))).toBe('exists');
  });

  it('that rejects authentication and has a very different time causes a clock-skew error', async () => {
    server.setRequestHandler((_request, response) => {
      const date = new Date(Date.now() + 3_600_000).toUTCString();
      sendS3Error(response, 403, 'AuthenticationFailed', { headers: { date } });
    });
    await expect(storage.get('a')).rejects.toMatchObject({ code: 'storage.clock-skew' });
  });
});
