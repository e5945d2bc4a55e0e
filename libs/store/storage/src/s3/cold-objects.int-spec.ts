import { describeWith, MotoServer, requireMoto } from '@etcd-kloset/testing';
import { type Storage } from '../storage.ts';
import { type HostileServer, sendS3Error, startScriptedHttpServer } from './testing/hostile-server.ts';
import { openWithCredentials } from './testing/open-with-credentials.ts';

const CHUNK = 'clusters/a/chunks/0';
const WISH = { tier: 'standard', days: 3 } as const;

await describeWith(requireMoto(), 'objects in a cold storage class on moto', (program) => {
  let server: MotoServer;
  beforeAll(async () => {
    server = await MotoServer.start(program);
    await server.makeBucket('bucket');
  });
  afterAll(() => server.stop());

  async function using(
    place: string,
    chunkClass: string,
    work: (storage: Storage) => Promise<void>,
  ): Promise<void> {
    const storage = openWithCredentials(`${server.url('bucket', place)}&chunk-class=${chunkClass}`);
    try {
      await work(storage);
    } finally {
      await storage.close();
    }
  }

  it.each(['GLACIER', 'DEEP_ARCHIVE'])(
    'include only chunks, which cannot be read directly: %s',
    async (chunkClass) => {
      await using(chunkClass.toLowerCase(), chunkClass, async (storage) => {
        expect(storage.cold!.chunkClass).toBe(chunkClass);
        await storage.put(CHUNK, Buffer.from('rows'));
        await storage.put('clusters/a/tables/0', Buffer.from('table'));
        await storage.put('kloset.json', Buffer.from('{}'));
        const classes: Record<string, string | undefined> = {};
        for await (const { name, storageClass } of storage.list('')) classes[name] = storageClass;
        expect(classes).toEqual({
          [CHUNK]: chunkClass,
          'clusters/a/tables/0': undefined,
          'kloset.json': undefined,
        });
        expect((await storage.stat(CHUNK))!.storageClass).toBe(chunkClass);
        expect(storage.cold!.isAlwaysReadableClass(chunkClass)).toBe(false);
        expect(await storage.cold!.getRetrievalState(CHUNK)).toEqual({
          state: 'frozen',
          storageClass: chunkClass,
        });
        expect(await storage.cold!.getRetrievalState('kloset.json')).toEqual({
          state: 'hot',
          storageClass: undefined,
        });
        expect(await storage.cold!.getRetrievalState('not-there')).toBeUndefined();
        await expect(storage.get(CHUNK)).rejects.toMatchObject({ code: 'storage.frozen', retryable: false });
        // A repeated put reports "exists" without reading the object.
        expect(await storage.put(CHUNK, Buffer.from('rows'))).toBe('exists');
      });
    },
  );

  it('can be retrieved, report the progress, and are then readable', async () => {
    await server.setPollsUntilThawed(3);
    await using('thawed', 'GLACIER', async (storage) => {
      await storage.put(CHUNK, Buffer.from('rows'));
      expect(await storage.cold!.thaw(CHUNK, WISH)).toBe('asked');
      const seen: string[] = [];
      for (let looks = 0; looks < 20 && seen.at(-1) !== 'thawed'; looks++) {
        seen.push((await storage.cold!.getRetrievalState(CHUNK))!.state);
      }
      expect(new Set(seen)).toEqual(new Set(['thawing', 'thawed']));
      const warmth = await storage.cold!.getRetrievalState(CHUNK);
      const until = warmth!.state === 'thawed' ? warmth!.until! : new Date(0);
      expect(until.getTime() - Date.now()).toBeGreaterThan(2 * 86_400_000);
      expect((await storage.get(CHUNK)).toString()).toBe('rows');
      // Another request extends the lifetime of the copy.
      expect(await storage.cold!.thaw(CHUNK, { ...WISH, days: 9 })).toBe('readable');
      const extended = await storage.cold!.getRetrievalState(CHUNK);
      expect(extended!.state === 'thawed' && extended!.until! > until).toBe(true);
    });
  });

  it('need no retrieval in an instant-access class', async () => {
    await using('instant', 'GLACIER_IR', async (storage) => {
      await storage.put(CHUNK, Buffer.from('rows'));
      expect(storage.cold!.isAlwaysReadableClass('GLACIER_IR')).toBe(true);
      expect(await storage.cold!.getRetrievalState(CHUNK)).toEqual({
        state: 'hot',
        storageClass: 'GLACIER_IR',
      });
      expect(await storage.cold!.thaw(CHUNK, WISH)).toBe('readable');
      expect((await storage.get(CHUNK)).toString()).toBe('rows');
    });
  });

  it('are rejected with advice if the server does not know the class', async () => {
    await using('unknown', 'ICE_AGE', async (storage) => {
      await expect(storage.put(CHUNK, Buffer.from('rows'))).rejects.toMatchObject({
        code: 'storage.bad-url',
        advice: expect.stringContaining('chunk-class') as string,
      });
    });
  });

  it('cannot be retrieved if they do not exist', async () => {
    await using('nothing', 'GLACIER', async (storage) => {
      await expect(storage.cold!.thaw(CHUNK, WISH)).rejects.toMatchObject({ code: 'storage.not-found' });
    });
  });
});

describe('retrieval from cold storage', () => {
  let server: HostileServer;
  let storage: Storage;
  beforeEach(async () => {
    server = await startScriptedHttpServer();
    storage = openWithCredentials(`s3://bucket/place?endpoint=${server.endpoint}`);
  });
  afterEach(async () => {
    await storage.close();
    await server.stop();
  });

  const head = (headers: Record<string, string>): Record<string, string> => ({
    'content-length': '4',
    'last-modified': 'Wed, 25 Nov 2026 00:00:00 GMT',
    ...headers,
  });

  it('treats 409 as already in progress', async () => {
    server.setRequestHandler((_request, response) => sendS3Error(response, 409, 'RestoreAlreadyInProgress'));
    expect(await storage.cold!.thaw('a', WISH)).toBe('under-way');
  });

  it('fails immediately with advice if there is no expedited capacity', async () => {
    server.setRequestHandler((_request, response) =>
      sendS3Error(response, 503, 'GlacierExpeditedRetrievalNotAvailable'),
    );
    await expect(storage.cold!.thaw('a', { tier: 'expedited', days: 1 })).rejects.toMatchObject({
      code: 'storage.throttled',
      retryable: false,
      advice: expect.stringContaining('standard') as string,
    });
  });

  it('reports a tier that the storage class does not support', async () => {
    server.setRequestHandler((request, response) => {
      if (request.method === 'HEAD') {
        return void response.writeHead(200, head({ 'x-amz-storage-class': 'DEEP_ARCHIVE' })).end();
      }
      sendS3Error(response, 400, 'InvalidArgument', {
        message: 'Retrieval option is not supported by this storage class',
      });
    });
    await expect(storage.cold!.thaw('a', { tier: 'expedited', days: 1 })).rejects.toMatchObject({
      code: 'storage.no-such-tier',
    });
  });

  it('reports missing permissions', async () => {
    server.setRequestHandler((_request, response) => sendS3Error(response, 403, 'AccessDenied'));
    await expect(storage.cold!.thaw('a', WISH)).rejects.toMatchObject({ code: 'storage.denied' });
  });

  it('works on an older version by id, and advises how to retrieve it', async () => {
    server.setRequestHandler((request, response) => {
      if (request.method === 'HEAD')
        response.writeHead(200, head({ 'x-amz-storage-class': 'GLACIER' })).end();
      else if (request.method === 'POST') response.writeHead(202).end();
      else sendS3Error(response, 403, 'InvalidObjectState');
    });
    const version = '-v1';
    expect(await storage.cold!.getRetrievalState('a', { version })).toMatchObject({ state: 'frozen' });
    expect(await storage.cold!.thaw('a', WISH, { version })).toBe('asked');
    await expect(storage.versions!.get('a', version)).rejects.toMatchObject({
      code: 'storage.frozen',
      advice: expect.stringContaining(
        `\`aws s3api restore-object --bucket=bucket --key=place/a --version-id=-v1 --restore-request=Days=7 --endpoint-url=${server.endpoint}`,
      ) as string,
    });
    expect(server.requests.every((request) => request.includes('versionId=-v1'))).toBe(true);
  });

  it('omits the number of days for archived INTELLIGENT_TIERING objects', async () => {
    const bodies: string[] = [];
    server.setRequestHandler((request, response) => {
      if (request.method === 'HEAD') {
        const archived = {
          'x-amz-storage-class': 'INTELLIGENT_TIERING',
          'x-amz-archive-status': 'ARCHIVE_ACCESS',
        };
        return void response.writeHead(200, head(archived)).end();
      }
      let body = '';
      request.on('data', (part: Buffer) => (body += part.toString()));
      request.on('end', () => {
        bodies.push(body);
        if (body.includes('<Days>')) {
          sendS3Error(response, 400, 'MalformedXML');
          return;
        }
        response.writeHead(202).end();
      });
    });
    expect(storage.cold!.isAlwaysReadableClass('INTELLIGENT_TIERING')).toBe(false);
    expect(await storage.cold!.getRetrievalState('a')).toEqual({
      state: 'frozen',
      storageClass: 'INTELLIGENT_TIERING',
    });
    expect(await storage.cold!.thaw('a', WISH)).toBe('asked');
    expect(bodies).toHaveLength(2);
  });

  it('treats an expired copy as not retrieved', async () => {
    const restore = 'ongoing-request="false", expiry-date="Fri, 21 Dec 2012 00:00:00 GMT"';
    server.setRequestHandler(
      (_request, response) =>
        void response
          .writeHead(200, head({ 'x-amz-storage-class': 'GLACIER', 'x-amz-restore': restore }))
          .end(),
    );
    expect(await storage.cold!.getRetrievalState('a')).toEqual({ state: 'frozen', storageClass: 'GLACIER' });
  });
});
