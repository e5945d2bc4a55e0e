import { HeadObjectCommand } from '@aws-sdk/client-s3';
import {
  describeWith,
  type HttpRequestInfo,
  type HttpFault,
  HttpFaults,
  MinioServer,
  MotoServer,
  requireMinio,
  requireMoto,
} from '@etcd-kloset/testing';
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { openStorage } from '../open-storage.ts';
import { type Storage } from '../storage.ts';
import { connectWithCredentials, openWithCredentials } from './testing/open-with-credentials.ts';

const CHECKSUM = /^x-amz-(sdk-)?checksum/;

const refusal = (status: number, code: string, message: string): HttpFault => ({
  kind: 'answer',
  status,
  body: `<?xml version="1.0"?><Error><Code>${code}</Code><Message>${message}</Message></Error>`,
});
const NOT_IMPLEMENTED = refusal(
  501,
  'NotImplemented',
  'A header you provided implies functionality that is not implemented',
);

/** The ways in which S3-compatible servers reject newer headers. */
const SERVERS: Readonly<Record<string, (asked: HttpRequestInfo) => HttpFault | undefined>> = {
  'names the header, and does not support conditional puts': ({ method, headers }) => {
    const name = Object.keys(headers).find((each) => CHECKSUM.test(each));
    if (name !== undefined)
      return refusal(400, 'InvalidArgument', `Unsupported header '${name}' received for this API call.`);
    return method === 'PUT' && 'if-none-match' in headers ? NOT_IMPLEMENTED : undefined;
  },
  'does not say which header it is': ({ headers }) =>
    Object.keys(headers).some((each) => CHECKSUM.test(each)) ? NOT_IMPLEMENTED : undefined,
  'reports a signature mismatch': ({ headers }) =>
    Object.keys(headers).some((each) => CHECKSUM.test(each))
      ? refusal(403, 'SignatureDoesNotMatch', 'Access denied.')
      : undefined,
};

await describeWith(requireMinio(), 'an S3-compatible server', (program) => {
  let minio: MinioServer;
  let front: HttpFaults;
  let storage: Storage;
  const asked: HttpRequestInfo[] = [];

  beforeAll(async () => {
    minio = await MinioServer.start(program);
    front = await HttpFaults.start(minio.endpoint);
  });
  afterAll(async () => {
    await front.close();
    await minio.stop();
  });
  afterEach(() => storage.close());

  describe.each(Object.entries(SERVERS))('that rejects the newer checksum headers and %s', (name, answer) => {
    const bucket = `bucket-${hash('md5', name)}`;
    beforeAll(() => minio.makeBucket(bucket));

    it('works with MD5 instead, without further failed requests', async () => {
      front.plan = (request) => {
        asked.push(request);
        return answer(request);
      };
      storage = openWithCredentials(`s3://${bucket}/place?endpoint=${front.endpoint}`, minio.credentials);
      const bytes = Buffer.from('some bytes');
      expect(await storage.put('a', bytes)).toBe('created');
      expect(await storage.put('a', Buffer.from('others'))).toBe('exists');
      expect((await storage.get('a')).equals(bytes)).toBe(true);
      expect(storage.server).toMatchObject({ comparesBy: 'md5' });

      asked.length = 0;
      expect(await storage.put('b', bytes)).toBe('created');
      expect((await storage.get('b')).equals(bytes)).toBe(true);
      const isConditional = storage.capabilities.exclusivePut;
      expect(asked.map(({ method }) => method)).toEqual(
        isConditional ? ['PUT', 'GET'] : ['HEAD', 'PUT', 'GET'],
      );
      const put = asked.find(({ method }) => method === 'PUT')!;
      expect(put.headers['content-md5']).toBe(hash('md5', bytes, 'base64'));
    });

    it('is detected by the first read, so that no put is rejected', async () => {
      front.plan = (request) => {
        asked.push(request);
        return answer(request);
      };
      storage = openWithCredentials(`s3://${bucket}/place?endpoint=${front.endpoint}`, minio.credentials);
      await storage.get('a');
      asked.length = 0;
      await storage.put('c', Buffer.from('c'));
      expect(
        asked.flatMap(({ headers }) => Object.keys(headers)).filter((each) => CHECKSUM.test(each)),
      ).toEqual([]);
    });
  });

  it.each<[string, (asked: HttpRequestInfo) => HttpFault | undefined]>([
    [
      'list new objects',
      ({ url }) =>
        url.includes('init-probe') && url.includes('list-type')
          ? { kind: 'answer', status: 200, body: '<ListBucketResult/>' }
          : undefined,
    ],
    [
      'support ranged reads',
      ({ headers }) => (headers.range === undefined ? undefined : { kind: 'wrong-bytes' }),
    ],
  ])('that does not %s is refused for a new store', async (ability, plan) => {
    const bucket = `refused-${hash('md5', ability)}`;
    await minio.makeBucket(bucket);
    front.plan = plan;
    const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = minio.credentials;
    const s3Credentials = () => Promise.resolve({ accessKeyId, secretAccessKey });
    const opening = openStorage(`s3://${bucket}/place?endpoint=${front.endpoint}`, {
      create: true,
      s3Credentials,
    });
    await expect(opening).rejects.toThrow(`does not ${ability}`);
    expect(await minio.request('GET', `/${bucket}?list-type=2`)).toContain('<KeyCount>0</KeyCount>');
  });

  it('that answers plain HTTP as a TLS port does is reported as such', async () => {
    const server = createServer((socket) =>
      socket.once('data', () =>
        socket.end('HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n'),
      ),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    storage = openWithCredentials(`s3://bucket/place?endpoint=http://${host}`);
    for (const request of [() => storage.get('a'), () => storage.stat('a')])
      await expect(request()).rejects.toMatchObject({ advice: `Use the endpoint https://${host}.` });
    server.close();
  });

  it('that supports the newer checksum headers needs no extra request', async () => {
    await minio.makeBucket('newer');
    asked.length = 0;
    front.plan = (request) => void asked.push(request);
    storage = openWithCredentials(`s3://newer/place?endpoint=${front.endpoint}`, minio.credentials);
    await storage.put('a', Buffer.from('a'));
    await storage.get('a');
    // The second PUT tests support for If-None-Match.
    expect(asked.map(({ method }) => method)).toEqual(['PUT', 'PUT', 'GET']);
    expect(storage.server).toEqual({ endpoint: front.endpoint, isOverridden: false, comparesBy: 'sha-256' });
  });

  it('that allows one write per second to a name still passes the If-None-Match test', async () => {
    await minio.makeBucket('slow');
    const written = new Map<string, number>();
    let refused = 0;
    front.plan = ({ method, url }) => {
      if (method !== 'PUT') return undefined;
      const isTooSoon = performance.now() - (written.get(url) ?? -Infinity) < 100;
      written.set(url, performance.now());
      if (!isTooSoon) return undefined;
      refused += 1;
      return refusal(429, 'TooManyRequests', 'Reduce your rate of simultaneous writes to the same object.');
    };
    storage = openWithCredentials(`s3://slow/place?endpoint=${front.endpoint}`, minio.credentials, {
      sameNameMs: 110,
    });
    await storage.put('a', Buffer.from('a'));
    for (const name of ['b', 'c', 'd']) await storage.put(name, Buffer.from(name));
    expect(refused).toBe(1);
    expect(storage.capabilities.exclusivePut).toBe(true);
  });
});

await describeWith(requireMoto(), 'with server-side encryption', (program) => {
  let moto: MotoServer;
  let storage: Storage;
  beforeAll(async () => {
    moto = await MotoServer.start(program);
    await moto.makeBucket('sealed');
  });
  afterEach(() => storage.close());
  afterAll(() => moto.stop());

  it.each([
    ['sse=AES256', { ServerSideEncryption: 'AES256' }],
    ['sse=aws:kms&kms-key=a-key', { ServerSideEncryption: 'aws:kms', SSEKMSKeyId: 'a-key' }],
  ])('encrypts every object if the address has %s', async (query, expected) => {
    const url = `${moto.url('sealed', query.replaceAll(/[^a-z]/g, ''))}&${query}`;
    storage = openWithCredentials(url);
    const owner = connectWithCredentials(url);
    try {
      for (const name of ['kloset.json', 'clusters/c/chunks/d']) {
        await storage.put(name, Buffer.from(name));
        const asked = { Bucket: 'sealed', Key: owner.address.prefix + name };
        expect(await owner.client.send(new HeadObjectCommand(asked))).toMatchObject(expected);
        expect((await storage.get(name)).toString()).toBe(name);
      }
    } finally {
      owner.close();
    }
  });
});
