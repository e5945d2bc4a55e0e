import {
  DeleteObjectCommand,
  ListObjectVersionsCommand,
  PutBucketVersioningCommand,
  PutObjectCommand,
  PutObjectLegalHoldCommand,
  PutObjectLockConfigurationCommand,
} from '@aws-sdk/client-s3';
import { hash } from 'node:crypto';
import {
  describeWith,
  MinioServer,
  requireMinio,
  requireVersitygw,
  TcpProxy,
  VersityServer,
} from '@etcd-kloset/testing';
import { type Storage } from '../storage.ts';
import { withRetry } from '../storage-wrappers.ts';
import { type S3Connection } from './s3-connection.ts';
import { createS3Storage } from './s3-storage.ts';
import { type HostileServer, sendS3Error, startScriptedHttpServer } from './testing/hostile-server.ts';
import { connectWithCredentials, openWithCredentials } from './testing/open-with-credentials.ts';

await describeWith(requireMinio(), 'on MinIO,', (program) =>
  describeLocksAndVersions(() => MinioServer.start(program)),
);
await describeWith(requireVersitygw(), 'on versitygw,', (program) =>
  describeLocksAndVersions(() => VersityServer.start(program)),
);

const DAY = 86_400_000;

function describeLocksAndVersions(start: () => Promise<MinioServer | VersityServer>): void {
  let server: MinioServer | VersityServer;
  /** A separate client with full permissions. */
  let owner: S3Connection;

  beforeAll(async () => {
    server = await start();
    await server.makeBucket('plain');
    await server.makeBucket('locked', { objectLock: true });
    await server.makeBucket('governed', { objectLock: true });
    await server.makeBucket('complied', { objectLock: true });
    owner = connectWithCredentials(server.url('locked'), server.credentials);
    await lockByDefault('governed', 'GOVERNANCE');
    await lockByDefault('complied', 'COMPLIANCE');
  });

  afterAll(async () => {
    owner.close();
    await server.stop();
  });

  const lockByDefault = (bucket: string, mode: 'GOVERNANCE' | 'COMPLIANCE'): Promise<unknown> =>
    owner.client.send(
      new PutObjectLockConfigurationCommand({
        Bucket: bucket,
        ObjectLockConfiguration: {
          ObjectLockEnabled: 'Enabled',
          Rule: { DefaultRetention: { Mode: mode, Days: 7 } },
        },
      }),
    );

  const overwrite = (bucket: string, key: string, text: string): Promise<unknown> =>
    owner.client.send(
      new PutObjectCommand({
        Bucket: bucket,
        Key: key,
        Body: text,
        ChecksumAlgorithm: 'SHA256',
      }),
    );

  const hide = (bucket: string, key: string): Promise<unknown> =>
    owner.client.send(new DeleteObjectCommand({ Bucket: bucket, Key: key }));

  async function using<T>(url: string, work: (storage: Storage) => Promise<T>): Promise<T> {
    const storage = openWithCredentials(url, server.credentials);
    try {
      return await work(storage);
    } finally {
      await storage.close();
    }
  }

  /** Lists the keys of all versions and delete markers, including hidden names. */
  async function listAllKeys(bucket: string, prefix: string): Promise<string[]> {
    const { Versions = [], DeleteMarkers = [] } = await owner.client.send(
      new ListObjectVersionsCommand({ Bucket: bucket, Prefix: prefix }),
    );
    return [...Versions, ...DeleteMarkers].map(({ Key }) => Key!);
  }

  /** Counts the versions of an object and asserts that none can be deleted. */
  async function keptVersions(key: string): Promise<number> {
    const { Versions = [] } = await owner.client.send(
      new ListObjectVersionsCommand({ Bucket: 'locked', Prefix: key }),
    );
    for (const { VersionId } of Versions) {
      const removal = new DeleteObjectCommand({ Bucket: 'locked', Key: key, VersionId });
      await expect(owner.client.send(removal)).rejects.toThrow();
    }
    return Versions.length;
  }

  async function listNames(storage: Storage): Promise<string[]> {
    const names: string[] = [];
    for await (const { name } of storage.list('')) names.push(name);
    return names;
  }

  describe('a lock', () => {
    it('is verified as enforced, also with default retention, and the test leaves nothing behind', async () => {
      const wanted = {
        enabled: { answer: 'yes' },
        versioned: { answer: 'yes' },
        enforced: true,
        reason: undefined,
      };
      await Promise.all([
        using(server.url('locked', 'probe'), async (storage) => {
          expect(await storage.lock!.verifyEnforcement()).toEqual({ ...wanted, byDefault: undefined });
          expect(await listNames(storage)).toEqual([]);
          expect(await storage.versions!.removed!('')).toEqual([]);
        }),
        using(server.url('governed'), async (storage) =>
          expect(await storage.lock!.verifyEnforcement()).toEqual({
            ...wanted,
            byDefault: { mode: 'governance', days: 7 },
          }),
        ),
      ]);
      expect(await listAllKeys('locked', 'probe/')).toEqual([]);
    });

    it('in default compliance mode is reported but not tested', async () => {
      await using(server.url('complied'), async (storage) =>
        expect(await storage.lock!.verifyEnforcement()).toMatchObject({
          enabled: { answer: 'yes' },
          byDefault: { mode: 'compliance', days: 7 },
          enforced: undefined,
          reason: expect.stringContaining('7 days') as string,
        }),
      );
    });

    it('is reported as missing in a bucket without Object Lock', async () => {
      await using(server.url('plain'), async (storage) =>
        expect(await storage.lock!.verifyEnforcement()).toMatchObject({
          enabled: { answer: 'no' },
          versioned: { answer: 'no' },
          enforced: false,
          reason: 'the bucket was made without Object Lock',
        }),
      );
    });

    it.each(['governance', 'compliance'] as const)(
      'in %s mode, set in the address, prevents deleting or replacing objects',
      async (mode) => {
        const url = `${server.url('locked', mode)}&lock=${mode}:3d`;
        await using(url, async (storage) => {
          expect(storage.lock!.requestedTerms).toEqual({ mode, days: 3 });
          await storage.put('a', Buffer.from('bytes'));
          const lock = await storage.lock!.getLock('a');
          expect(lock!.mode).toBe(mode);
          expect(Math.abs(lock!.until!.getTime() - Date.now() - 5 * DAY)).toBeLessThan(60_000);
          await expect(storage.delete('a')).rejects.toMatchObject({
            code: 'storage.locked',
            message: expect.stringContaining(
              `is locked in ${mode} mode until ${lock!.until!.toISOString()}`,
            ) as string,
          });
          expect(await storage.put('a', Buffer.from('other'))).toBe('exists');
          expect((await storage.get('a')).toString()).toBe('bytes');
        });
      },
    );

    it('from the default retention of the bucket also prevents deletion', async () => {
      await using(server.url('complied'), async (storage) => {
        await storage.put('a', Buffer.from('bytes'));
        await expect(storage.delete('a')).rejects.toMatchObject({ code: 'storage.locked' });
      });
    });

    it('is extended, never shortened, and keeps its mode', async () => {
      await using(`${server.url('locked', 'extended')}&lock=compliance:1d`, async (storage) => {
        await storage.put('a', Buffer.from('bytes'));
        const later = new Date(Math.floor(Date.now() / 1000) * 1000 + 9 * DAY);
        await storage.lock!.extend('a', later);
        expect(await storage.lock!.getLock('a')).toEqual({ mode: 'compliance', until: later });
        await storage.lock!.extend('a', new Date(Date.now() + DAY));
        expect(await storage.lock!.getLock('a')).toEqual({ mode: 'compliance', until: later });
      });
    });

    it('cannot be set in a bucket without Object Lock, and the error says so', async () => {
      await using(server.url('plain', 'unlockable'), async (storage) => {
        await storage.put('a', Buffer.from('bytes'));
        await expect(storage.lock!.extend('a', new Date(Date.now() + DAY))).rejects.toMatchObject({
          message: expect.stringContaining('it was made without Object Lock') as string,
        });
      });
    });

    it('is set by extend on unlocked objects, including overwritten and deleted versions', async () => {
      const later = new Date(Math.floor(Date.now() / 1000) * 1000 + 2 * DAY);
      await using(server.url('locked', 'damaged'), async (storage) => {
        await storage.put('a', Buffer.from('good'));
        expect(await storage.lock!.getLock('a')).toBeUndefined();
        await overwrite('locked', 'damaged/a', 'bad');
        await hide('locked', 'damaged/a');
        await storage.lock!.extend('a', later);
        expect(await keptVersions('damaged/a')).toBe(2);
        await expect(storage.lock!.extend('not-there', later)).rejects.toMatchObject({
          code: 'storage.not-found',
        });
      });
    });

    it('decides whether a deletion by a listed version id succeeds', async () => {
      await using(server.url('locked', 'by-version'), async (storage) => {
        for (const name of ['a', 'b']) await storage.put(name, Buffer.from('good'));
        await storage.lock!.extend('b', new Date(Math.floor(Date.now() / 1000) * 1000 + DAY));
        const [a, b] = (await storage.versions!.history!(''))!.map(({ versions }) => versions[0]!.version);
        await storage.delete('a', { onlyVersion: a });
        await expect(storage.delete('b', { onlyVersion: b })).rejects.toMatchObject({
          code: 'storage.locked',
        });
        expect(await storage.versions!.history!('')).toMatchObject([{ name: 'b', deletions: [] }]);
      });
    });

    it.each([
      ['in one request', [], false, ['DeleteObjectsCommand']],
      ['except the locked one', ['b'], false, undefined],
      ['one by one if the server rejects the batch', [], true, undefined],
    ])(
      'lets concurrent deletions by version id succeed %s',
      async (title, locked, rejectsBatch, expected) => {
        const s3 = connectWithCredentials(
          server.url('locked', title.replaceAll(' ', '-')),
          server.credentials,
        );
        const storage = createS3Storage(s3);
        try {
          for (const name of ['a', 'b', 'c']) await storage.put(name, Buffer.from('good'));
          for (const name of locked)
            await storage.lock!.extend(name, new Date(Math.floor(Date.now() / 1000) * 1000 + DAY));
          const histories = (await storage.versions!.history!(''))!;
          const commands: unknown[] = [];
          s3.client.middlewareStack.add((next, { commandName }) => (args) => {
            commands.push(commandName);
            if (rejectsBatch && commandName === 'DeleteObjectsCommand') throw new Error('Not implemented.');
            return next(args);
          });
          const results = await Promise.allSettled(
            histories.map(({ name, versions }) =>
              storage.delete(name, { onlyVersion: versions[0]!.version }),
            ),
          );
          expect(results.filter(({ status }) => status === 'rejected')).toMatchObject(
            locked.map(() => ({ reason: { code: 'storage.locked' } })),
          );
          expect(commands).toEqual(expected ?? expect.arrayContaining(['DeleteObjectCommand']));
          expect(await storage.versions!.history!('')).toMatchObject(
            locked.map((name) => ({ name, deletions: [] })),
          );
        } finally {
          await storage.close();
        }
      },
    );

    it('is extended on a listed version, even if the object has been overwritten since', async () => {
      await using(server.url('locked', 'listed'), async (storage) => {
        await storage.put('a', Buffer.from('good'));
        const onlyVersion = (await storage.versions!.list('a'))[0]!.version;
        await overwrite('locked', 'listed/a', 'bad');
        const until = new Date(Math.floor(Date.now() / 1000) * 1000 + DAY);
        await storage.lock!.extend('a', until, { onlyVersion });
        await expect(storage.delete('a', { onlyVersion })).rejects.toMatchObject({
          code: 'storage.locked',
          context: { until: until.toISOString() },
        });
      });
    });

    it('is extended on more versions than fit into one request timeout', async () => {
      const { port } = new URL(server.endpoint);
      const url = server.url('locked', 'often');
      await using(url, (storage) => storage.put('a', Buffer.from('good')));
      for (let i = 1; i < 24; i++) await overwrite('locked', 'often/a', `bad ${i}`);
      const proxy = await TcpProxy.start(Number(port));
      proxy.setLinkSpeed({ delayMs: 25 });
      // Reading the locks of all versions alone exceeds this timeout. Retries allow for a busy machine.
      const limits = { baseMs: 1000 };
      const far = withRetry(
        openWithCredentials(url.replace(port, String(proxy.port)), server.credentials, limits),
      );
      const later = new Date(Math.floor(Date.now() / 1000) * 1000 + 2 * DAY);
      try {
        await far.lock!.extend('a', later);
      } finally {
        await far.close();
        await proxy.close();
      }
      expect(await keptVersions('often/a')).toBe(24);
    });

    it('in the form of a legal hold has no expiry', async () => {
      await using(server.url('locked', 'held'), async (storage) => {
        await storage.put('a', Buffer.from('bytes'));
        await owner.client.send(
          new PutObjectLegalHoldCommand({ Bucket: 'locked', Key: 'held/a', LegalHold: { Status: 'ON' } }),
        );
        expect(await storage.lock!.getLock('a')).toEqual({ mode: 'legal-hold', until: undefined });
        await expect(storage.delete('a')).rejects.toMatchObject({
          code: 'storage.locked',
          message: expect.stringContaining('by a legal hold') as string,
        });
      });
    });
  });

  describe('older versions', () => {
    it('are listed and read after the object was overwritten, and after it was deleted', async () => {
      await using(server.url('locked', 'older'), async (storage) => {
        await storage.put('a', Buffer.from('the first'));
        await storage.put('a.b', Buffer.from('of another name'));
        await overwrite('locked', 'older/a', 'the second one');
        const [second, first, ...others] = await storage.versions!.list('a');
        expect(others).toEqual([]);
        expect([second!.isCurrent, first!.isCurrent]).toEqual([true, false]);
        expect([second!.size, first!.size]).toEqual([14, 9]);

        await hide('locked', 'older/a');
        await expect(storage.get('a')).rejects.toMatchObject({ code: 'storage.not-found' });
        expect(await storage.stat('a')).toBeUndefined();
        const hidden = await storage.versions!.list('a');
        expect(hidden.map(({ isCurrent }) => isCurrent)).toEqual([false, false]);
        const texts = await Promise.all(
          hidden.map(async ({ version }) => (await storage.versions!.get('a', version)).toString()),
        );
        expect(texts).toEqual(['the second one', 'the first']);
        expect(await storage.cold!.getRetrievalState('a')).toBeUndefined();
        expect(await storage.cold!.getRetrievalState('a', hidden[1])).toMatchObject({ state: 'hot' });
        expect((await storage.versions!.removed!('')).map(({ name }) => name)).toEqual(['a']);
      });
    });

    it('of a deleted object do not prevent it from being put again', async () => {
      await using(server.url('locked', 'put-again'), async (storage) => {
        await storage.put('a', Buffer.from('the first'));
        await hide('locked', 'put-again/a');
        expect(await storage.put('a', Buffer.from('the first'))).toBe('created');
        expect((await storage.get('a')).toString()).toBe('the first');
        expect(await storage.put('a', Buffer.from('another'))).toBe('exists');
        expect(await listNames(storage)).toEqual(['a']);
        expect(await storage.versions!.list('a')).toHaveLength(2);
      });
    });

    it('are all removed by delete', async () => {
      await using(server.url('locked', 'removed'), async (storage) => {
        await storage.put('a', Buffer.from('the first'));
        await overwrite('locked', 'removed/a', 'the second');
        await hide('locked', 'removed/a');
        await storage.delete('a');
        expect(await storage.versions!.list('a')).toEqual([]);
        expect(await storage.versions!.removed!('')).toEqual([]);
      });
    });

    it('are also removed if versioning was enabled after the storage was opened', async () => {
      await server.makeBucket('changing');
      await using(server.url('changing'), async (storage) => {
        for (const name of ['a', 'b', 'c']) await storage.put(name, Buffer.from(name));
        await storage.delete('a');
        await owner.client.send(
          new PutBucketVersioningCommand({
            Bucket: 'changing',
            VersioningConfiguration: { Status: 'Enabled' },
          }),
        );
        await overwrite('changing', 'b', 'another');
        await storage.delete('b');
        await storage.delete('c');
        expect(await listAllKeys('changing', '')).toEqual([]);
      });
    });

    it('do not exist in an unversioned bucket', async () => {
      await using(server.url('plain', 'versionless'), async (storage) => {
        await storage.put('a', Buffer.from('bytes'));
        expect((await storage.versions!.list('a')).map(({ isCurrent }) => isCurrent)).toEqual([true]);
        expect(await storage.versions!.list('not-there')).toEqual([]);
        await expect(storage.versions!.get('a', 'no-such-version')).rejects.toMatchObject({
          name: 'StorageError',
        });
      });
    });

    it('with an unknown id are reported as not found', async () => {
      await using(server.url('locked', 'other'), async (storage) => {
        await storage.put('a', Buffer.from('one'));
        await storage.put('b', Buffer.from('two'));
        const [version] = await storage.versions!.list('b');
        await storage.delete('b');
        await expect(storage.versions!.get('b', version!.version)).rejects.toMatchObject({
          code: 'storage.not-found',
        });
      });
    });
  });
}

describe('a lock that a server reports', () => {
  let server: HostileServer;
  let storage: Storage;
  /** The checksum headers of all requests that changed a lock. */
  const changes: string[] = [];
  const until = new Date('2099-01-01T00:00:00Z');
  const date = { 'x-amz-object-lock-retain-until-date': until.toISOString() };

  beforeAll(async () => {
    server = await startScriptedHttpServer();
    storage = openWithCredentials(`s3://bucket/?endpoint=${server.endpoint}`);
  });
  afterAll(async () => {
    await storage.close();
    await server.stop();
  });

  const answerWith = (headers: Record<string, string>): void =>
    server.setRequestHandler((request, response) => {
      const { method, url = '' } = request;
      if (method === 'HEAD') response.writeHead(200, headers).end();
      else if (method === 'GET')
        sendS3Error(response, url.includes('versions') ? 501 : 404, 'NotImplemented');
      else {
        const sums = Object.keys(request.headers).filter((name) => /checksum|md5/.test(name));
        changes.push(...sums);
        if (sums.includes('content-md5')) response.end();
        else sendS3Error(response, 400, 'InvalidArgument', { message: `Unsupported header '${sums[0]}'` });
      }
    });

  it.each([
    ['OFF', 'GOVERNANCE', date, { mode: 'governance', until }],
    ['OFF', 'compliance', date, { mode: 'compliance', until }],
    ['ON', 'GOVERNANCE', {}, { mode: 'event-hold' }],
    ['PAUSED', 'GOVERNANCE', {}, { mode: 'unknown' }],
    ['OFF', 'ETERNAL', {}, { mode: 'unknown' }],
  ])('with the event hold %s in mode %s is a lock', async (hold, mode, more, state) => {
    answerWith({ 'x-amz-object-lock-event-hold': hold, 'x-amz-object-lock-mode': mode, ...more });
    expect(await storage.lock!.getLock('a')).toMatchObject(state);
    changes.length = 0;
    await storage.lock!.extend('a', new Date(until.getTime() - 1000));
    expect(changes).toEqual([]);
  });

  it('is absent if the hold is off, and is extended with the checksum that the server accepts', async () => {
    answerWith({ 'x-amz-object-lock-event-hold': 'OFF' });
    expect(await storage.lock!.getLock('a')).toBeUndefined();
    await storage.lock!.extend('a', until);
    await storage.lock!.extend('a', until);
    expect(changes.at(-1)).toBe('content-md5');
    expect(changes.filter((name) => name === 'content-md5')).toHaveLength(2);
    expect(changes.filter((name) => name.startsWith('x-amz-checksum'))).toHaveLength(1);
  });

  it('is extended with MD5 even if objects are verified with SHA-256', async () => {
    const other = openWithCredentials(`s3://bucket/?endpoint=${server.endpoint}`);
    const sum = hash('sha256', 'bytes', 'base64');
    server.setRequestHandler((_request, response) => {
      response.writeHead(200, { 'content-length': 5, 'x-amz-checksum-sha256': sum }).end('bytes');
    });
    await other.get('a');
    expect(other.server).toMatchObject({ comparesBy: 'sha-256' });
    answerWith({});
    changes.length = 0;
    await other.lock!.extend('a', until);
    expect(changes.at(-1)).toBe('content-md5');
    await other.close();
  });
});
