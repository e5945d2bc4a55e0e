import { type ServerResponse } from 'node:http';
import { createHash } from 'node:crypto';
import path from 'node:path';
import { resolveTestProgram, runWithMemoryLimit } from '@etcd-kloset/testing';
import { type Storage } from '../storage.ts';
import { type StorageError } from '../storage-error.ts';
import { withRetry } from '../storage-wrappers.ts';
import { type HttpLimits } from '../http/request-limits.ts';
import { type HostileServer, sendS3Error, startScriptedHttpServer } from './testing/hostile-server.ts';
import { openWithCredentials } from './testing/open-with-credentials.ts';

/**
 * Short timeouts for tests that expect one. The other tests keep the defaults, because the machine may be
 * busy.
 */
const SHORT_TIMEOUTS: Partial<HttpLimits> = { idleMs: 300, baseMs: 1000 };
const MODIFIED = { 'last-modified': 'Wed, 25 Nov 2026 00:00:00 GMT' };

describe('a broken or hostile S3 server', () => {
  let server: HostileServer;
  let storage: Storage;
  const opened: Storage[] = [];

  function open(limits: Partial<HttpLimits>): Storage {
    opened.push(openWithCredentials(`s3://bucket/place?endpoint=${server.endpoint}`, undefined, limits));
    return opened.at(-1)!;
  }

  beforeEach(async () => {
    server = await startScriptedHttpServer();
    storage = open({ maxResponseBytes: 100_000 });
  });

  afterEach(async () => {
    for (const each of opened.splice(0)) await each.close();
    await server.stop();
  });

  const failure = async (request: Promise<unknown>): Promise<StorageError> =>
    request.then(
      () => {
        throw new Error('it did not fail');
      },
      (error: unknown) => error as StorageError,
    );

  async function drain(objects: AsyncIterable<unknown>): Promise<number> {
    let count = 0;
    for await (const _ of objects) count += 1;
    return count;
  }

  function object(
    response: ServerResponse,
    bytes: Buffer | string,
    headers: Record<string, string> = {},
  ): void {
    response.writeHead(200, { 'content-length': String(Buffer.byteLength(bytes)), ...MODIFIED, ...headers });
    response.end(bytes);
  }

  it('that never answers causes a retryable timeout', async () => {
    server.setRequestHandler(() => undefined);
    const asking = open(SHORT_TIMEOUTS);
    expect(await failure(asking.get('a'))).toMatchObject({ code: 'storage.unreachable', retryable: true });
    expect(await failure(asking.put('a', Buffer.alloc(1000)))).toMatchObject({ code: 'storage.unreachable' });
    expect(await failure(drain(asking.list('')))).toMatchObject({ code: 'storage.unreachable' });
    expect(await failure(asking.stat('a'))).toMatchObject({ code: 'storage.unreachable' });
  });

  it('that stalls in the middle of an object causes a retryable timeout', async () => {
    server.setRequestHandler((_request, response) => {
      response.writeHead(200, { 'content-length': '1000' });
      response.write('the first bytes');
    });
    const reading = open(SHORT_TIMEOUTS).get('a');
    expect(await failure(reading)).toMatchObject({ code: 'storage.unreachable', retryable: true });
  });

  it('that trickles bytes forever causes a timeout', async () => {
    const timers: NodeJS.Timeout[] = [];
    server.setRequestHandler((_request, response) => {
      response.writeHead(200, { 'content-length': '1000000' });
      timers.push(setInterval(() => response.write('x'), 50));
    });
    const error = await failure(open({ baseMs: 1000 }).get('a'));
    timers.forEach(clearInterval);
    expect(error).toMatchObject({ code: 'storage.unreachable', retryable: true });
    expect(error.message).toContain('it took too long');
  });

  it('that announces a huge object is not read', async () => {
    server.setRequestHandler((_request, response) => {
      response.writeHead(200, { 'content-length': String(2 ** 40) });
      response.write('x');
    });
    expect(await failure(storage.get('a', undefined, { maxBytes: 1000 }))).toMatchObject({
      code: 'storage.too-large',
    });
    expect(await failure(storage.get('a', { offset: 0, length: 10 }))).toMatchObject({
      code: 'storage.bad-answer',
    });
  });

  it.each([
    ['with as many tags as a listing may have', 0.99, 'storage.bad-answer'],
    ['as large as a listing may be', 3.9, 'storage.bad-answer'],
    ['larger', 15.9, 'storage.bad-answer'],
  ])('that answers with nothing but empty entries does not fill memory: %s', async (_, mebibytes, code) => {
    const entry = '<Contents></Contents>';
    const count = Math.floor((mebibytes * 1024 * 1024) / entry.length);
    server.setRequestHandler((_request, response) => {
      response.writeHead(200, { 'content-type': 'application/xml' });
      response.end(`<ListBucketResult>${entry.repeat(count)}</ListBucketResult>`);
    });
    const program = resolveTestProgram(path.join(import.meta.dirname, 'testing/list-main.ts'));
    const address = `s3://bucket/place?endpoint=${server.endpoint}`;
    expect(await runWithMemoryLimit(300, program, [address, '2'])).toEqual([code]);
  });

  it('that omits the content length is rejected', async () => {
    server.setRequestHandler((_request, response) => {
      response.writeHead(200);
      response.write('x');
    });
    expect(await failure(storage.get('a'))).toMatchObject({ code: 'storage.bad-answer', retryable: false });
  });

  it('that truncates an object is retried, and the partial data is discarded', async () => {
    let asked = 0;
    server.setRequestHandler((_request, response) => {
      if ((asked += 1) > 2) {
        object(response, 'all of it');
        return;
      }
      response.writeHead(200, { 'content-length': '9' });
      response.write('all', () => response.destroy());
    });
    expect(await failure(storage.get('a'))).toMatchObject({ retryable: true });
    const patient = withRetry(storage, { firstPauseMs: 1 });
    expect((await patient.get('a')).toString()).toBe('all of it');
    expect(asked).toBe(3);
  });

  it('that sends data with a wrong checksum is retried', async () => {
    let asked = 0;
    const digest = createHash('sha256').update('the right bytes').digest('base64');
    server.setRequestHandler((_request, response) => {
      object(response, (asked += 1) === 1 ? 'the wrong bytes' : 'the right bytes', {
        'x-amz-checksum-sha256': digest,
      });
    });
    const patient = withRetry(storage, { firstPauseMs: 1 });
    expect((await patient.get('a')).toString()).toBe('the right bytes');
    expect(asked).toBe(2);
  });

  it('that returns the wrong range or the whole object is detected', async () => {
    const range = { offset: 2, length: 3 };
    server.setRequestHandler((_request, response) => object(response, '0123456789'));
    expect(await failure(storage.get('a', range))).toMatchObject({ code: 'storage.bad-answer' });

    const partly = (contentRange: string, bytes: string): void =>
      server.setRequestHandler((_request, response) => {
        response.writeHead(206, { 'content-length': String(bytes.length), 'content-range': contentRange });
        response.end(bytes);
      });
    partly('bytes 3-5/10', '345');
    expect(await failure(storage.get('a', range))).toMatchObject({ code: 'storage.bad-answer' });
    partly('bytes 2-3/10', '23');
    expect(await failure(storage.get('a', range))).toMatchObject({ code: 'storage.bad-range' });
    partly('bytes 2-4/10', '234');
    expect((await storage.get('a', range)).toString()).toBe('234');
  });

  it('that sends an endless listing is cut off before it exhausts memory', async () => {
    let sent = 0;
    server.setRequestHandler((_request, response) => {
      response.writeHead(200, { 'content-type': 'application/xml' });
      response.write('<ListBucketResult>');
      const page = 'x'.repeat(64_000);
      const more = (): void => {
        sent += page.length;
        if (!response.destroyed) response.write(page, () => setImmediate(more));
      };
      more();
    });
    const error = await failure(drain(storage.list('')));
    expect(error).toMatchObject({ code: 'storage.bad-answer' });
    expect(sent).toBeLessThan(50_000_000);
  });

  it('that repeats a page or names of a listing is detected', async () => {
    const page = (token: string): string =>
      `<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>${token}</NextContinuationToken>
       <Contents><Key>place/a</Key><Size>1</Size><LastModified>2026-11-25T00:00:00.000Z</LastModified></Contents>
       </ListBucketResult>`;
    server.setRequestHandler((_request, response) => object(response, page('same')));
    expect(await failure(drain(storage.list('')))).toMatchObject({ code: 'storage.bad-answer' });
    let number = 0;
    server.setRequestHandler((_request, response) => object(response, page(`next-${(number += 1)}`)));
    expect(await failure(drain(storage.list('')))).toMatchObject({ code: 'storage.bad-answer' });
    expect(number).toBeLessThan(4);
  });

  it('that lists keys outside the prefix is detected', async () => {
    server.setRequestHandler((_request, response) =>
      object(
        response,
        `<ListBucketResult><Contents><Key>another/a</Key><Size>1</Size>
         <LastModified>2026-11-25T00:00:00.000Z</LastModified></Contents></ListBucketResult>`,
      ),
    );
    expect(await failure(drain(storage.list('')))).toMatchObject({ code: 'storage.bad-answer' });
  });

  it('that sends invalid XML or an XML bomb does no harm', async () => {
    server.setRequestHandler((_request, response) => object(response, '<html>Welcome to this router</html'));
    expect(await failure(drain(storage.list('')))).toMatchObject({ code: 'storage.bad-answer' });
    const levels = Array.from({ length: 9 }, (_, i) => `<!ENTITY l${i + 1} "${`&l${i};`.repeat(10)}">`).join(
      '',
    );
    server.setRequestHandler((_request, response) =>
      object(
        response,
        `<?xml version="1.0"?><!DOCTYPE x [<!ENTITY l0 "0123456789">${levels}]><ListBucketResult><Name>&l9;</Name></ListBucketResult>`,
      ),
    );
    const before = process.memoryUsage().rss;
    await storage.folders('').catch(() => undefined);
    expect(process.memoryUsage().rss - before).toBeLessThan(300_000_000);
  });

  it('that fails repeatedly is retried until it succeeds', async () => {
    let asked = 0;
    server.setRequestHandler((_request, response) => {
      asked += 1;
      if (asked === 1) {
        sendS3Error(response, 500, 'InternalError');
        return;
      }
      if (asked === 2) return void response.writeHead(502).end('<html>Bad Gateway</html>');
      if (asked === 3) {
        sendS3Error(response, 409, 'ConditionalRequestConflict');
        return;
      }
      if (asked === 4) return void response.destroy();
      if (asked === 5) return void response.writeHead(504).end();
      object(response, 'well');
    });
    const tried: string[] = [];
    const patient = withRetry(storage, {
      firstPauseMs: 1,
      onRetry: ({ error }) => tried.push(error.code),
    });
    expect((await patient.get('a')).toString()).toBe('well');
    expect(tried).toEqual([
      'storage.unreachable',
      'storage.unreachable',
      'storage.busy',
      'storage.unreachable',
      'storage.unreachable',
    ]);
  });

  it('that redirects is not followed', async () => {
    const other = await startScriptedHttpServer();
    try {
      for (const status of [301, 302, 307, 308]) {
        server.setRequestHandler(
          (_request, response) =>
            void response.writeHead(status, { location: `${other.endpoint}/bucket/place/a` }).end(),
        );
        expect((await failure(storage.get('a'))).code).toMatch(/^storage\.(wrong-region|io)$/);
      }
      expect(other.requests).toEqual([]);
    } finally {
      await other.stop();
    }
  });

  it('with a skewed clock is retried with its own time, which now() then returns', async () => {
    const ahead = 3_600_000;
    server.setRequestHandler((request, response) => {
      response.sendDate = false;
      response.setHeader('date', new Date(Date.now() + ahead).toUTCString());
      const [, year, month, day, hour, minute] = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)/
        .exec(String(request.headers['x-amz-date']))!
        .map(Number);
      const sent = Date.UTC(year!, month! - 1, day, hour, minute);
      if (Math.abs(sent - Date.now() - ahead) > 900_000) {
        sendS3Error(response, 403, 'RequestTimeTooSkewed');
        return;
      }
      object(response, 'accepted');
    });
    expect((await storage.get('a')).toString()).toBe('accepted');
    expect(server.requests).toHaveLength(2);
    const offset = (await storage.now()).getTime() - Date.now();
    expect(Math.abs(offset - ahead)).toBeLessThan(60_000);
  });

  it('that rejects every timestamp causes a clock-skew error', async () => {
    server.setRequestHandler((_request, response) => sendS3Error(response, 403, 'RequestTimeTooSkewed'));
    expect(await failure(storage.get('a'))).toMatchObject({ code: 'storage.clock-skew', retryable: false });
  });

  it('that stores a put but loses the response still results in "created" after the retry', async () => {
    const held = new Map<string, Buffer>();
    let lost = false;
    server.setRequestHandler((request, response) => {
      const key = request.url!.replace(/\?.*/, '');
      const parts: Buffer[] = [];
      request.on('data', (part: Buffer) => parts.push(part));
      request.on('end', () => {
        if (request.method === 'PUT') {
          if (held.has(key)) {
            sendS3Error(response, 412, 'PreconditionFailed');
            return;
          }
          held.set(key, Buffer.concat(parts));
          if (!lost) {
            lost = true;
            return void response.destroy();
          }
          object(response, '');
          return;
        }
        const bytes = held.get(key);
        if (bytes === undefined) {
          sendS3Error(response, 404, 'NoSuchKey');
          return;
        }
        object(response, bytes);
      });
    });
    const patient = withRetry(storage, { firstPauseMs: 1 });
    expect(await patient.put('a', Buffer.from('bytes'))).toBe('created');
    expect(await patient.put('a', Buffer.from('other'))).toBe('exists');
  });

  it('that ignores If-None-Match is detected by the first put, and later puts check for existence first', async () => {
    const held = new Map<string, Buffer>();
    server.setRequestHandler((request, response) => {
      const parts: Buffer[] = [];
      request.on('data', (part: Buffer) => parts.push(part));
      request.on('end', () => {
        const key = request.url!.replace(/\?.*/, '');
        if (request.method === 'PUT') {
          held.set(key, Buffer.concat(parts));
          object(response, '');
          return;
        }
        const bytes = held.get(key);
        if (bytes === undefined) {
          sendS3Error(response, 404, 'NoSuchKey');
          return;
        }
        object(response, bytes);
      });
    });
    expect(storage.capabilities.exclusivePut).toBe(true);
    expect(await storage.put('a', Buffer.from('first'))).toBe('created');
    expect(storage.capabilities.exclusivePut).toBe(false);
    expect(await storage.put('a', Buffer.from('second'))).toBe('exists');
    expect((await storage.get('a')).toString()).toBe('first');
  });

  it('that rejects If-None-Match is detected too', async () => {
    server.setRequestHandler((request, response) => {
      if (request.method === 'HEAD') return void response.writeHead(404).end();
      if (request.headers['if-none-match'] !== undefined) {
        sendS3Error(response, 501, 'NotImplemented');
        return;
      }
      object(response, '');
    });
    expect(await storage.put('a', Buffer.from('first'))).toBe('created');
    expect(storage.capabilities.exclusivePut).toBe(false);
  });

  describe('while its support for If-None-Match is being tested', () => {
    /** Accepts the first put of each name, and lets the test answer the second. */
    function answerAgain(again: (response: ServerResponse) => void): void {
      const held = new Set<string>();
      server.setRequestHandler((request, response) => {
        request.on('end', () => {
          const isHeld = held.has(request.url!);
          held.add(request.url!);
          if (isHeld && request.method === 'PUT') again(response);
          else object(response, '');
        });
      });
    }

    it('lets one waiting put be aborted without affecting another', async () => {
      const second = Promise.withResolvers<ServerResponse>();
      answerAgain(second.resolve);
      const stopped = new AbortController();
      const reason = new Error('no longer wanted');
      const ending = failure(storage.put('a', Buffer.from('a'), { signal: stopped.signal }));
      const response = await second.promise;
      const going = storage.put('b', Buffer.from('b'));
      while (!server.requests.some((line) => line.includes('/b?'))) await storage.stat('c');
      // After one more round trip, the second put has its response and is also waiting for the test.
      await storage.stat('c');
      stopped.abort(reason);
      expect(await ending).toBe(reason);
      sendS3Error(response, 412, 'PreconditionFailed');
      expect(await going).toBe('created');
    });

    it('does not fail a stored put if the test itself fails', async () => {
      answerAgain((response) => sendS3Error(response, 403, 'AccessDenied'));
      expect(await storage.put('a', Buffer.from('a'))).toBe('created');
      expect(await storage.put('b', Buffer.from('b'))).toBe('created');
    });
  });

  it('does not delay requests that are aborted', async () => {
    server.setRequestHandler(() => undefined);
    const controller = new AbortController();
    const reason = new Error('no longer wanted');
    const many = Array.from({ length: 40 }, () =>
      failure(storage.get('a', undefined, { signal: controller.signal })),
    );
    setTimeout(() => controller.abort(reason), 50);
    for (const error of await Promise.all(many)) expect(error).toBe(reason);
  });
});
